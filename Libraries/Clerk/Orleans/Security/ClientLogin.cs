using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>
/// Adds a client's user and the proof of its secret to its calls, if they have TLS. An application's own grains receive neither.
/// </summary>
/// <param name="security">The user and the certificates.</param>
internal sealed class ClientLogin(ClientSecurity security) : IOutgoingGrainCallFilter
{
    /// <summary>The entry of the request context with the user and the password.</summary>
    public const string UserEntry = "quorleans-user";

    /// <summary>The entry of the request context with <see cref="ClusterSecret.Proof"/>.</summary>
    public const string ProofEntry = "quorleans-proof";

    private readonly string? _user = security.GatewayTls is null ? null : security.Credentials?.Text;
    private readonly string? _proof = security.GatewayTls is null ? null : security.Peers?.Secret?.Proof;

    /// <inheritdoc/>
    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (_user is null && _proof is null) return context.Invoke();
        bool isStores = context.InterfaceMethod.Module == typeof(INodeGrain).Module
            || context.InterfaceMethod.DeclaringType == typeof(IOperatorGrain);
        return isStores || security.ChecksAllCalls ? SignAsync(context, isStores) : context.Invoke();
    }

    // In an async method, the entries do not flow back to the caller.
    private async Task SignAsync(IOutgoingGrainCallContext context, bool isStores)
    {
        if (_user is not null) RequestContext.Set(UserEntry, _user);
        if (_proof is not null && isStores) RequestContext.Set(ProofEntry, _proof);
        await context.Invoke().ConfigureAwait(true);
    }
}

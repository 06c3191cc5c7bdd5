using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>Adds a client's user to its calls, if they have TLS. An application's own grains do not receive the password.</summary>
/// <param name="security">The user and the certificates.</param>
internal sealed class ClientLogin(ClientSecurity security) : IOutgoingGrainCallFilter
{
    /// <summary>The entry of the request context with the user and the password.</summary>
    public const string UserEntry = "quorleans-user";

    private readonly string? _text = security.GatewayTls is null ? null : security.Credentials?.Text;

    /// <inheritdoc/>
    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        bool isStores = context.InterfaceMethod.Module == typeof(INodeGrain).Module
            || context.InterfaceMethod.DeclaringType == typeof(IOperatorGrain);
        if (_text is not null && (security.ChecksAllCalls || isStores)) RequestContext.Set(UserEntry, _text);
        await context.Invoke().ConfigureAwait(true);
    }
}

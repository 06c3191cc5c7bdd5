using Microsoft.Extensions.DependencyInjection;
using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Hosting;

/// <summary>Reads the nodes' clocks at their peer ports, which answer before their silos run, and in every release.</summary>
/// <param name="peers">The connections to the nodes; null if all nodes share this machine's clock.</param>
/// <param name="members">Reads the autopilot's record.</param>
/// <param name="machine">This machine's clock.</param>
internal sealed class PeerClocks(PeerClient? peers, MembersClient members, TimeProvider machine) : INodeClocks
{
    // HTTP's header Date has whole seconds, and Kestrel updates it once a second.
    private static readonly TimeSpan MeanDateAge = TimeSpan.FromSeconds(1), RecordTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Creates the reader for a silo or a client that has a <see cref="SiloPlan"/> or a <see cref="NodeHost"/>.</summary>
    public static INodeClocks For(IServiceProvider host, TimeProvider machine)
    {
        if (host.GetService<NodeHost>() is { Plan.Profile.ReadsPeerClocks: false } local)
            return new PeerClocks(null, local.Members, machine);
        return host.GetService<Clerk.ClerkConnection>() is { } store
            ? new Clerk.GatewayClocks(store)
            : new PeerClocks(host.GetRequiredService<PeerClient>(), host.GetRequiredService<MembersClient>(), machine);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<string>>([.. peers?.Configuration.Nodes.Select(static node => node.Name) ?? []]);

    /// <inheritdoc/>
    public async Task<DateTimeOffset> ReadAsync(string node, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (peers!.Local?.Node == node) return machine.GetUtcNow();
        PeerAnswer answer = await peers
            .SendAsync(peers.Configuration.Find(node), HttpMethod.Get, PeerProtocol.NodesPath, null, timeout, cancellationToken)
            .ConfigureAwait(false);
        return answer.SentAt + MeanDateAge ?? throw new InvalidDataException($"The answer of {node} has no date.");
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ListDepartedAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(RecordTimeout);
        try
        {
            (_, AutopilotRecord record) = await new RecordStore(members).ReadAsync(limit.Token).ConfigureAwait(false);
            return [.. record.Departed];
        }
        catch (Exception e) when (e is ClusterException or OperationCanceledException)
        {
            return [];
        }
    }
}

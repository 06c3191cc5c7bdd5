using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>
/// Keeps the list of nodes up to date in a client, and in a silo without a node. The nodes that such a process learned at its start may all
/// be gone later, and it would not find the membership table again.
/// </summary>
/// <param name="plan">Says whether the process needs it.</param>
/// <param name="peers">Receives the list.</param>
/// <param name="members">Reads the list.</param>
/// <param name="loops">The host's loops.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class NodeListReader(
    SiloPlan plan, PeerClient peers, MembersClient members, BackgroundLoops loops, ILogger<NodeListReader> logger)
    : ILifecycleParticipant<ISiloLifecycle>, ILifecycleParticipant<IClusterClientLifecycle>
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) => Subscribe(lifecycle);

    /// <inheritdoc/>
    public void Participate(IClusterClientLifecycle lifecycle) => Subscribe(lifecycle);

    private void Subscribe(ILifecycleObservable lifecycle)
    {
        if (plan.HostsNode || plan.Connection is not null) return;
        BackgroundLoop loop = new("the update of the list of nodes", StepAsync, TimeProvider.System, logger) { FirstPause = Pause };
        lifecycle.Subscribe(nameof(NodeListReader), ServiceLifecycleStage.Active, _ => StartAsync(), _ => loop.StopAsync());

        Task StartAsync()
        {
            _ = loop.RunAsync(loops);
            return Task.CompletedTask;
        }
    }

    private async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        try
        {
            peers.Learn(await members.ReadNodesAsync(cancellationToken).ConfigureAwait(false));
        }
        catch (ClusterException)
        {
            // The group has no majority. Keep the known list.
        }

        return Pause;
    }
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>
/// Calls <see cref="NodeHost"/> in an application's silo. That silo has a name of its own, so the membership table says which node it
/// hosts. It has no status page and outlives its node, so problems go to the log.
/// </summary>
internal sealed partial class ApplicationSilo(NodeHost host, SiloNodes nodes, IServiceProvider services, ILogger<NodeHost> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan MinReadPause = TimeSpan.FromMilliseconds(50), MaxReadPause = TimeSpan.FromSeconds(5);
    private readonly CancellationTokenSource _stopping = new();
    private int _isReading;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (host.Plan.Connection is null) nodes.Missing = ReadTable;
        if (!host.Plan.HostsNode) return;
        host.Ended = OnEnded;
        lifecycle.Subscribe("Quorleans store", NodeHost.OpenStage - 1, OpenAsync);
        lifecycle.Subscribe("Quorleans checks", NodeHost.OpenStage + 1, CheckAsync);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    private async Task OpenAsync(CancellationToken cancellationToken)
    {
        SiloPlan plan = host.Plan;
        foreach (string ignored in plan.Ignored) LogProblem(logger, ignored);
        if (plan.HasPeers) KeepThreadsReady(plan.SpareThreads);
        if (plan.Configuration.Source.Length == 0) DataFolder.Create(plan.Configuration.DataFolder);
        await host.OpenAsync(cancellationToken).ConfigureAwait(false);
        // Without other nodes, the membership table would never answer.
        if (host.Peers.Configuration.Nodes.Count == 1 && host.Service?.Problem is { } problem)
            throw new ClusterException(ClusterError.DataDirectory, problem);
    }

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        ConfiguredNode self = host.Self!;
        SiloAddress silo = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        nodes.Learn([new(silo, self.Name)]);
        if (await SingleCopies.DescribeAsync(host.RequireService(), host.Peers.Configuration).ConfigureAwait(false) is { } copies)
            LogProblem(logger, copies);
        if (!host.Plan.HasPeers) return;
        if (await AnnouncedAddress.FindProblemAsync(self, silo.Endpoint.Address, cancellationToken).ConfigureAwait(false) is { } address)
            LogProblem(logger, address);
    }

    private static void KeepThreadsReady(int spare)
    {
        ThreadPool.GetMinThreads(out int workers, out int completions);
        int wanted = Environment.ProcessorCount + spare;
        if (spare > 0 && workers < wanted) ThreadPool.SetMinThreads(wanted, completions);
    }

    private void OnEnded(NodeEnd end)
    {
        if (end.State == NodeState.Removed) LogRemoved(logger, host.Self!.Name);
        else LogDiskFailed(logger, host.Name, end.Reason);
    }

    // Silos tell each other about a new one by gossip, which does not say what node it hosts. The table does.
    private void ReadTable()
    {
        if (Interlocked.Exchange(ref _isReading, 1) == 0) _ = Task.Run(ReadTableAsync);
    }

    private async Task ReadTableAsync()
    {
        RaftMembershipTable table = services.GetRequiredService<RaftMembershipTable>();
        SiloLocator silos = services.GetRequiredService<SiloLocator>();
        TimeSpan pause = MinReadPause;
        do
        {
            try
            {
                await table.ReadAllAsync(_stopping.Token).ConfigureAwait(false);
            }
            catch (ClusterException)
            {
                // The table has no majority.
            }
            catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }

            Volatile.Write(ref _isReading, 0);
            if (!silos.LacksNodes || host.Members.IsLeaving) return;
            // Silos that another clustering provider knows are never found here.
            await Task.Delay(pause, TimeProvider.System, CancellationToken.None).ConfigureAwait(false);
            pause = pause * 2 < MaxReadPause ? pause * 2 : MaxReadPause;
        }
        while (Interlocked.Exchange(ref _isReading, 1) == 0);
    }

    [LoggerMessage(52, LogLevel.Error, "Node {Node} was removed from the cluster. Its silo continues without data; "
        + "its data directory can be deleted after the process has ended.")]
    private static partial void LogRemoved(ILogger logger, string node);

    [LoggerMessage(53, LogLevel.Critical, "{Node} stopped, and its silo continues without it: {Reason} "
        + "Check the disk, then start the process again.")]
    private static partial void LogDiskFailed(ILogger logger, string node, string reason);

    [LoggerMessage(54, LogLevel.Warning, "{Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);
}

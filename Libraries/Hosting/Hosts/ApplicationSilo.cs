using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>
/// Connects a node to an application's silo. That silo has a name of its own, so the membership table says which node it
/// hosts. It may have no status page, so problems go to the log.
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
        (host.Joining, host.Ended, host.Registering) = (RegisterAsync, OnEnded, () => WebPorts.RequireFree(services));
        lifecycle.Subscribe("Quorleans nodes", NodeHost.OpenStage + 1, static _ => Task.CompletedTask, _ => _stopping.CancelAsync());

        // After a failed start, the node may be closed before the silo stops, and JoinLock's stage, which calls Leave, does not run.
        // Without that call, Orleans would try for a minute to write each of its two last statuses.
        foreach (int stage in (int[])[ServiceLifecycleStage.BecomeActive, ServiceLifecycleStage.RuntimeInitialize + 1])
            lifecycle.Subscribe("Quorleans nodes", stage, static _ => Task.CompletedTask, _ => Leave());

        Task Leave()
        {
            host.Members.Leave();
            return Task.CompletedTask;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    // Records which node this silo hosts.
    private async Task RegisterAsync(CancellationToken cancellationToken)
    {
        nodes.Learn([new(services.GetRequiredService<ILocalSiloDetails>().SiloAddress, host.Self!.Name)]);
        if (services.GetRequiredService<IMembershipTable>() is not RaftMembershipTable)
            await PublishNodeAsync(cancellationToken).ConfigureAwait(false);
    }

    // Orleans uses another provider's table, as in its test clusters. The store's own table must still say which node this silo hosts.
    private async Task PublishNodeAsync(CancellationToken cancellationToken)
    {
        RaftMembershipTable table = services.GetRequiredService<RaftMembershipTable>();
        ILocalSiloDetails silo = services.GetRequiredService<ILocalSiloDetails>();
        DateTime now = TimeProvider.System.GetUtcNow().UtcDateTime;
        MembershipEntry entry = new()
        {
            SiloAddress = silo.SiloAddress, SiloName = silo.Name, HostName = silo.DnsHostName, RoleName = "", Status = SiloStatus.Active,
            ProxyPort = silo.GatewayAddress?.Endpoint.Port ?? 0, StartTime = now, IAmAliveTime = now,
        };
        while (true)
        {
            MembershipTableData rows = await table.ReadAllAsync(cancellationToken).ConfigureAwait(false);
            if (rows.Members.Any(row => row.Item1.SiloAddress.Equals(silo.SiloAddress))
                || await table.InsertRowAsync(entry, rows.Version.Next(), cancellationToken).ConfigureAwait(false))
                return;
        }
    }

    private void OnEnded(NodeEnd end)
    {
        if (end.State == NodeState.Removed) LogRemoved(logger, host.Self!.Name);
        else
        {
            // The grains of a second store would go on serving its states. After a failed write or sync, only a restart brings the node
            // back.
            if (end.EndsProcess) LogEndsApplication(logger, host.Name, end.Reason);
            else LogDiskFailed(logger, host.Name, end.Reason);
            Environment.ExitCode = 1;
            _ = Task.Run(() => services.GetService<IHostApplicationLifetime>()?.StopApplication());
        }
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

    [LoggerMessage(53, LogLevel.Critical, "{Node} has failed, and stops the application: {Reason} "
        + "Check the disk, then start the process again.")]
    private static partial void LogDiskFailed(ILogger logger, string node, string reason);

    [LoggerMessage(233, LogLevel.Critical, "{Node} stops the application: {Reason}")]
    private static partial void LogEndsApplication(ILogger logger, string node, string reason);
}

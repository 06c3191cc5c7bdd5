using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>
/// Calls <see cref="NodeHost"/> in an application's silo. That silo has a name of its own, so the membership table says which node it
/// hosts. It may have no status page, and outlives its node, so problems go to the log.
/// </summary>
internal sealed partial class ApplicationSilo(NodeHost host, SiloNodes nodes, IServiceProvider services, ILogger<NodeHost> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan MinReadPause = TimeSpan.FromMilliseconds(50), MaxReadPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan GrowthPause = TimeSpan.FromSeconds(2);
    private readonly CancellationTokenSource _stopping = new();
    private Task _watching = Task.CompletedTask;
    private volatile bool _isSuperseded;
    private int _isReading;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (host.Plan.Connection is null) nodes.Missing = ReadTable;
        if (!host.Plan.HostsNode) return;
        (host.Ended, host.Superseded) = (OnEnded, OnSuperseded);
        lifecycle.Subscribe("Quorleans store", NodeHost.OpenStage - 1, OpenAsync);
        lifecycle.Subscribe("Quorleans checks", NodeHost.OpenStage + 1, CheckAsync, _ => StopWatchingAsync());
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
        if (plan.HasPeers && plan.Join is not { Seeds.Count: 0 }) KeepThreadsReady(plan.SpareThreads);
        if (plan.Configuration.Source.Length == 0) DataFolder.Create(plan.Configuration.DataFolder);
        await host.OpenAsync(cancellationToken).ConfigureAwait(false);
        // Without other nodes, the membership table would never answer.
        if (host.Peers.Configuration.Nodes.Count == 1 && host.Service?.Problem is { } problem)
            throw new ClusterException(ClusterError.DataDirectory, problem);
        if (plan.Configuration.Source.Length > 0) return;
        CancellationToken stopping = _stopping.Token;
        _watching = Task.Run(() => WatchAsync(stopping), CancellationToken.None);
        if (!host.IsUnlisted || plan.Join!.Seeds.Count > 0 || host.Peers.Configuration.Nodes.Count > 1) return;
        if (plan.Configuration.SendsTls) LogJoinAddress(logger, host.Self!.Name, host.Self.PeerUri.Authority);
        if (host.Service!.IsNew && Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null) LogLonePod(logger);
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        TimeProvider time = TimeProvider.System;
        List<Task> watches = [new Greeter(host, time, logger).RunAsync(cancellationToken)];
        if (host.IsUnlisted) watches.Add(new NeighbourWatch(host.Plan.Join!.Folders, host.Peers, time, logger).RunAsync(cancellationToken));
        while (host.Peers.Configuration.Nodes.Count == 1 && !cancellationToken.IsCancellationRequested)
            await Task.Delay(GrowthPause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!cancellationToken.IsCancellationRequested) KeepThreadsReady(host.Plan.SpareThreads);
        await Task.WhenAll(watches).ConfigureAwait(false);
    }

    private async Task StopWatchingAsync()
    {
        if (!_stopping.IsCancellationRequested) await _stopping.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
    }

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        ConfiguredNode self = host.Self!;
        SiloAddress silo = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        nodes.Learn([new(silo, self.Name)]);
        if (services.GetRequiredService<IMembershipTable>() is not RaftMembershipTable)
            await PublishNodeAsync(cancellationToken).ConfigureAwait(false);
        if (!services.GetRequiredService<AutopilotService>().IsWanted
            && await SingleCopies.DescribeAsync(host.RequireService(), host.Peers.Configuration).ConfigureAwait(false) is { } copies)
            LogProblem(logger, copies);
        if (!host.Plan.HasPeers) return;
        if (await AnnouncedAddress.FindProblemAsync(self, silo.Endpoint.Address, cancellationToken).ConfigureAwait(false) is { } address)
            LogProblem(logger, address);
    }

    // Orleans uses another provider's table, as in its test clusters. The store's own table must still say which node this silo hosts.
    private async Task PublishNodeAsync(CancellationToken cancellationToken)
    {
        RaftMembershipTable table = services.GetRequiredService<RaftMembershipTable>();
        ILocalSiloDetails silo = services.GetRequiredService<ILocalSiloDetails>();
        DateTime now = services.GetMembershipClock().GetUtcNow().UtcDateTime;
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

    private static void KeepThreadsReady(int spare)
    {
        ThreadPool.GetMinThreads(out int workers, out int completions);
        int wanted = Environment.ProcessorCount + spare;
        if (spare > 0 && workers < wanted) ThreadPool.SetMinThreads(wanted, completions);
    }

    // The application must end, too: its grains would go on serving the states that they have read from this store.
    private void OnSuperseded(string reason)
    {
        _isSuperseded = true;
        host.Kill();
        LogSecondStore(logger, host.Name, reason);
        Environment.ExitCode = 1;
        _ = Task.Run(() => services.GetService<IHostApplicationLifetime>()?.StopApplication());
    }

    private void OnEnded(NodeEnd end)
    {
        if (_isSuperseded) return;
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

    [LoggerMessage(233, LogLevel.Critical, "{Node} stops the application: {Reason}")]
    private static partial void LogSecondStore(ILogger logger, string node, string reason);

    [LoggerMessage(234, LogLevel.Information, "Node {Node} has the only copy of the data. Further processes join it with the same secret "
        + "and Orleans:Quorleans:Join={Address}")]
    private static partial void LogJoinAddress(ILogger logger, string node, string address);

    [LoggerMessage(235, LogLevel.Warning, "This pod has created a store of its own, because its settings name no other node. Further "
        + "replicas would each create another one. Use a StatefulSet, and list its first three pods in Orleans:Quorleans:Nodes.")]
    private static partial void LogLonePod(ILogger logger);

    [LoggerMessage(54, LogLevel.Warning, "{Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);
}

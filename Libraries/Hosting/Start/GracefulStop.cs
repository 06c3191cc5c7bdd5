using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>
/// Keeps the store available for the writes of <c>OnDeactivateAsync</c> when several silos of an application stop together.
/// <code>
/// the application stops   once StopGate lets it, the silo sends a StopNotice to all nodes, once a second
/// the silo stops          Raft's messages and the Clerk's calls use direct connections, because Orleans rejects grain calls
/// the silo has left       it sends its last notice. Its node serves on while other silos stop, within the host's time limit
/// </code>
/// Each silo sends its last notice before its node waits, so no two processes wait for each other.
/// </summary>
internal sealed partial class GracefulStop(NodeHost host, BackgroundLoops loops, IServiceProvider services, ILogger<GracefulStop> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    // Processes get their signals at slightly different times. Only a node that a majority depends on waits for a later one.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan NoticePause = TimeSpan.FromSeconds(1), NoticeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20), ForwardedCalls = TimeSpan.FromSeconds(2);
    private readonly TimeProvider _time = TimeProvider.System;
    private BackgroundLoop? _notices;
    private volatile bool _isStopping;

    // Resolved at the start: if the host is only disposed of, its container is disposed of before the silo stops.
    private (string Key, SiloNodes Nodes, IClusterMembershipService Membership) _silo;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (host.Plan.Connection is not null) return;
        lifecycle.Subscribe("Quorleans stop", ServiceLifecycleStage.Last, _ => ArmAsync(), _ => BeginAsync());
        lifecycle.Subscribe("Quorleans stop", NodeHost.OpenStage + 1, static _ => Task.CompletedTask, EndAsync);
        if (host.Plan.StopWait <= TimeSpan.Zero) return;
        lifecycle.Subscribe(
            "Quorleans stop", ServiceLifecycleStage.AfterRuntimeGrainServices + 1, static _ => Task.CompletedTask, LingerAsync);
    }

    // The grains are deactivated, and their waiting calls went to other silos. The callers still count these as calls of this silo, and
    // fail them as soon as it is dead. Nothing tells this silo when they have ended.
    private async Task LingerAsync(CancellationToken limit)
    {
        if (_notices is not null) await Task.Delay(ForwardedCalls, _time, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Task ArmAsync()
    {
        _silo = (SiloEntry.Key(services.GetRequiredService<ILocalSiloDetails>().SiloAddress), services.GetRequiredService<SiloNodes>(),
            services.GetRequiredService<IClusterMembershipService>());
        _notices = new("the notice of the silo's stop", NotifyAsync, _time, logger) { FirstPause = Timeout.InfiniteTimeSpan };
        _ = _notices.RunAsync(loops);
        // A web server finishes its requests before the silo begins to stop, which may take long.
        StopGate gate = services.GetRequiredService<StopGate>();
        services.GetService<IHostApplicationLifetime>()?.ApplicationStopping.Register(() => _ = BeginWhenGrantedAsync());
        return Task.CompletedTask;

        // A node that got an earlier notice would wait for this silo, which may be waiting for that node's restart.
        async Task BeginWhenGrantedAsync()
        {
            await gate.PassAsync().ConfigureAwait(false);
            await BeginAsync().ConfigureAwait(false);
        }
    }

    private Task BeginAsync()
    {
        if (!_isStopping) _notices?.Wake();
        _isStopping = true;
        return Task.CompletedTask;
    }

    private async Task<TimeSpan> NotifyAsync(CancellationToken cancellationToken)
    {
        await SendAsync(isDone: false, cancellationToken).ConfigureAwait(false);
        return NoticePause;
    }

    private async Task EndAsync(CancellationToken limit)
    {
        if (_notices is not { } notices) return;
        await notices.StopAsync().ConfigureAwait(false);
        await SendAsync(isDone: true, CancellationToken.None).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (limit.IsCancellationRequested || host.Service is not { Problem: null }) return;
        try
        {
            await ServeAsync(limit).WaitAsync(limit).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            if (host.StopNotices.FindStopping() is [_, ..] silos) LogGaveUp(logger, host.Name, silos);
        }
    }

    private async Task ServeAsync(CancellationToken limit)
    {
        long quietSince = _time.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            if (host.StopNotices.FindStopping().Length > 0) quietSince = _time.GetTimestamp();
            else if (_time.GetElapsedTime(quietSince) >= Grace || !await IsNeededAsync().ConfigureAwait(false)) return;
            if (isFirst) LogServing(logger, host.Name);
            await Task.Delay(Poll, _time, limit).ConfigureAwait(false);
        }
    }

    // Whether other silos go on running, and a group of this node has no majority among their nodes.
    private async Task<bool> IsNeededAsync()
    {
        string?[] staying =
        [
            .. from silo in _silo.Membership.CurrentSnapshot.Members.Values
               let key = SiloEntry.Key(silo.SiloAddress)
               where silo.Status == SiloStatus.Active && key != _silo.Key && !host.StopNotices.Contains(key)
               select _silo.Nodes.Find(silo.SiloAddress),
        ];
        return staying.Length > 0 && await host.LacksMajorityAmongAsync(staying).ConfigureAwait(false);
    }

    private Task SendAsync(bool isDone, CancellationToken cancellationToken)
    {
        byte[] notice = JsonSerializer.SerializeToUtf8Bytes(new StopNotice(_silo.Key, isDone), PeerProtocol.Json);
        return Task.WhenAll(host.Peers.Configuration.Nodes.Where(node => node.Name != host.Self?.Name).Select(SendToAsync));

        async Task SendToAsync(ConfiguredNode node)
        {
            try
            {
                await host.Peers.SendAsync(node, HttpMethod.Post, PeerProtocol.StoppingPath, notice, NoticeTimeout, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (PeerException)
            {
                // The node is down, or runs an earlier program.
            }
        }
    }

    [LoggerMessage(9351, LogLevel.Information, "{Node} serves on, so that silos that stop with it can save their grains.")]
    private static partial void LogServing(ILogger logger, string node);

    [LoggerMessage(9352, LogLevel.Warning, "{Node} stops although these silos still deactivate grains: {Silos}. Their writes may fail, "
        + "and their logs then name the grains. Raise HostOptions.ShutdownTimeout.")]
    private static partial void LogGaveUp(ILogger logger, string node, string[] silos);
}

using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Delays the stop of a host until the autopilot grants it, for at most <see cref="SiloPlan.StopWait"/>. The web server and the silo serve
/// meanwhile. Only the host's own stop makes the request, so no port offers it.
/// </summary>
/// <param name="services">The silo's services.</param>
/// <param name="logger">Receives the reasons for the wait.</param>
internal sealed partial class StopGate(IServiceProvider services, ILogger<StopGate> logger) : IHostedLifecycleService
{
    /// <summary>The remedy for a stop that is not granted.</summary>
    public const string Remedy = "Start the nodes that are down, or scale up: three nodes must stay.";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250), PauseOfSurveys = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestOutage = TimeSpan.FromSeconds(15), BetweenReasons = TimeSpan.FromSeconds(5);
    private readonly TimeProvider _time = TimeProvider.System;
    private readonly Lock _lock = new();
    private NodeHost? _host;
    private Task? _passing;
    private TimeSpan _shutdownTimeout;
    private string _reason = "The autopilot has not answered.";

    /// <summary>Waits until the node may stop, or its time is over. Only the first call asks.</summary>
    public Task PassAsync()
    {
        lock (_lock) return _passing ??= _host is { } host ? Task.Run(() => WaitAsync(host)) : Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<NodeHost>().IsApplicationStarting = true;
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    /// <remarks>A host whose start has failed stops at once.</remarks>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        NodeHost host = services.GetRequiredService<NodeHost>();
        host.IsApplicationStarting = false;
        if (host.Plan is not { HostsNode: true, StopWait.Ticks: > 0 }) return Task.CompletedTask;
        lock (_lock) _host = host;
        // The host's limit covers this wait, too. It reads the option when the stop begins.
        HostOptions options = services.GetRequiredService<IOptions<HostOptions>>().Value;
        _shutdownTimeout = options.ShutdownTimeout;
        if (options.ShutdownTimeout != Timeout.InfiniteTimeSpan) options.ShutdownTimeout += host.Plan.StopWait;
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await PassAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_host is not null) _ = LimitStopAsync(cancellationToken);
    }

    Task IHostedService.StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedLifecycleService.StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static bool Serves(NodeHost host) =>
        host is { HasEnded: false, Members.IsLeaving: false, Service.Problem: null, Peers.Configuration.Nodes.Count: > 1 };

    // The application's services get its shutdown timeout, but not the unused part of the wait.
    private async Task LimitStopAsync(CancellationToken stop)
    {
        if (services.GetService<IServer>() is { } web) await StopWebAsync(web, stop).ConfigureAwait(false);
        await HostDeadline.CancelAfterAsync(_shutdownTimeout, stop).ConfigureAwait(false);
    }

    // One open request, such as a long poll, would leave the grains no time to save. So the web server has a timeout of its own. The
    // host's call of StopAsync then waits for this one, and gets its error.
    private async Task StopWebAsync(IServer web, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(_shutdownTimeout);
        await web.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WaitAsync(NodeHost host)
    {
        if (!Serves(host)) return;
        using CancellationTokenSource limit = new(host.Plan.StopWait, _time);
        LogAsking(logger, host.Name, host.Plan.StopWait.TotalSeconds);
        try
        {
            await AskAsync(host, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            LogNotGranted(logger, host.Name, e is OperationCanceledException ? _reason : e.Message);
        }
    }

    private async Task AskAsync(NodeHost host, CancellationToken limit)
    {
        AutopilotService autopilot = services.GetRequiredService<AutopilotService>();
        for (long answeredAt = _time.GetTimestamp(), explainedAt = answeredAt; Serves(host);)
        {
            bool hasGrants = Math.Max(host.Description!.FormatVersion, host.RequireService().ClusterVersion) >= ClusterFormats.Stops;
            try
            {
                if (await (hasGrants ? autopilot.RequestStopAsync(limit) : CheckAsync(host, limit)).ConfigureAwait(false))
                {
                    LogGranted(logger, host.Name);
                    return;
                }

                answeredAt = _time.GetTimestamp();
            }
            catch (ClusterException) when (_time.GetElapsedTime(answeredAt) < LongestOutage)
            {
                // An election may be running. After a longer outage, this node is part of no majority that its stop could end.
            }

            if (hasGrants && _time.GetElapsedTime(explainedAt) >= BetweenReasons)
            {
                ClusterOverview overview = await ApplicationObserver.AssessAsync(services).WaitAsync(limit).ConfigureAwait(false);
                Explain(overview.Autopilot?.HeldStops?.FirstOrDefault(text => text.Split(' ')[0] == host.Self!.Name));
                explainedAt = _time.GetTimestamp();
            }

            await Task.Delay(hasGrants ? Pause : PauseOfSurveys, _time, limit).ConfigureAwait(false);
        }
    }

    // During an upgrade, nodes of 0.7 could not read a request. The check may-stop reserves nothing, but orders a rolling restart.
    private async Task<bool> CheckAsync(NodeHost host, CancellationToken limit)
    {
        await host.Members.ReadNodesAsync(limit).ConfigureAwait(false);
        if ((await StoreHealthCheck.CheckStopAsync(services, limit).ConfigureAwait(false)).Bad is not [var obstacle, ..]) return true;
        Explain(obstacle);
        return false;
    }

    private void Explain(string? reason)
    {
        if (reason is not null && reason != _reason) LogHeld(logger, _reason = reason);
    }

    [LoggerMessage(9370, LogLevel.Information, "{Node} asks to stop, and serves for up to {Seconds} s until that is granted.")]
    private static partial void LogAsking(ILogger logger, string node, double seconds);

    [LoggerMessage(9371, LogLevel.Information, "{Node} may stop.")]
    private static partial void LogGranted(ILogger logger, string node);

    [LoggerMessage(9372, LogLevel.Information, "{Reason}")]
    private static partial void LogHeld(ILogger logger, string reason);

    [LoggerMessage(9373, LogLevel.Warning, "{Node} stops without a grant. {Reason} No acknowledged write is lost, but the store may not "
        + "serve until this node runs again, so keep its data directory. " + Remedy)]
    private static partial void LogNotGranted(ILogger logger, string node, string reason);
}

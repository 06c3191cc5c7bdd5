using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Messaging;

namespace Quorleans.Clerk;

/// <summary>
/// A separate Orleans client for each node's gateway, in addition to the host's own client: see <see cref="INodeGateways"/>. They connect
/// in the background shortly after the first use, so short-lived clients and those that never call the store do not pay for them.
/// </summary>
/// <param name="directory">Has the gateways.</param>
/// <param name="configure">Gives a client the cluster's ids and security.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives connection errors.</param>
internal sealed partial class GatewayClients(
    ClusterDirectory directory, Action<IClientBuilder> configure, TimeProvider time, ILogger logger)
    : INodeGateways, IHostedService, IDisposable
{
    // Each client costs some timers and a few MB. In a larger cluster these gateways forward calls to the other nodes.
    private const int Most = 16;
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(200), CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5), StopTimeout = TimeSpan.FromMilliseconds(500);

    // A silo of an earlier release logs each call that it cannot read.
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);
    private readonly TaskCompletionSource _used = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly List<ClientHost> _hosts = [];
    private Task _running = Task.CompletedTask;
    private volatile IReadOnlyList<NodeGateway> _open = [];

    /// <summary>Returns the host's own client, through which the directory is refreshed; null if the directory needs no refresh.</summary>
    public Func<IGrainFactory>? Own { get; init; }

    /// <inheritdoc/>
    public IReadOnlyList<NodeGateway> Open
    {
        get
        {
            if (!_used.Task.IsCompleted) _used.TrySetResult();
            return _open;
        }
    }

    /// <summary>The gateways that must be opened next.</summary>
    /// <param name="directory">Has all gateways.</param>
    /// <param name="open">The names of those that are open or opening.</param>
    public static NamedGateway[] Missing(ClusterDirectory directory, IReadOnlySet<string> open) =>
        [.. directory.NodeGateways.Where(gateway => !open.Contains(gateway.Name)).Take(Math.Max(0, Most - open.Count))];

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        _running = RunAsync(_stop.Token);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(Take().Select(StopAsync)).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    /// <remarks>The container calls it once for each service type under which the object is registered.</remarks>
    public void Dispose()
    {
        _stop.Cancel();
        foreach (ClientHost host in Take()) _ = Task.Run(host.Dispose);
    }

    private async Task RunAsync(CancellationToken stop)
    {
        await _used.Task.WaitAsync(stop).ConfigureAwait(false);
        await Task.Delay(Delay, time, stop).ConfigureAwait(false);
        HashSet<string> known = new(StringComparer.Ordinal);
        List<Task> work = Own is null ? [] : [RefreshAsync(new HedgedCalls(Own(), this, time), stop)];
        while (!stop.IsCancellationRequested)
        {
            foreach (NamedGateway gateway in Missing(directory, known))
                if (known.Add(gateway.Name)) work.Add(OpenAsync(gateway, stop));
            await Task.Delay(CheckInterval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(work).ConfigureAwait(false);
    }

    private async Task RefreshAsync(HedgedCalls calls, CancellationToken stop)
    {
        for (TimeSpan pause = RefreshInterval; ;)
        {
            pause = await directory.RefreshAsync(calls, stop).ConfigureAwait(false) ? RefreshInterval : Double(pause);
            await Task.Delay(pause, time, stop).ConfigureAwait(false);
        }
    }

    private async Task OpenAsync(NamedGateway gateway, CancellationToken stop)
    {
        ClientHost host = new(client =>
        {
            client.Services.AddSingleton<IGatewayListProvider>(
                new GatewayAddresses(() => [FindCurrent(gateway).Address]) { Substitute = () => FindCurrent(gateway).SiloHost });
            configure(client);
        });
        lock (_lock) _hosts.Add(host);
        try
        {
            // The start waits for a node that is down, or that a firewall hides.
            await host.StartAsync(stop).ConfigureAwait(false);
            IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
            string? node = await IdentifyAsync(gateway, grains, stop).ConfigureAwait(false);
            lock (_lock)
            {
                if (node is not null) _open = [.. _open, new(node, grains, host.Services.GetRequiredService<ConnectionWatch>())];
                if (node is not null || !_hosts.Remove(host)) return;
            }

            await StopAsync(host).ConfigureAwait(false);
        }
        catch (Exception cause) when (!stop.IsCancellationRequested)
        {
            // The host's own client can reach all nodes.
            LogNotOpened(logger, gateway.Name, cause);
        }
    }

    private async Task<string?> IdentifyAsync(NamedGateway gateway, IGrainFactory grains, CancellationToken stop)
    {
        for (TimeSpan pause = CheckInterval; ; pause = Double(pause))
        {
            try
            {
                return await directory.IdentifyAsync(gateway.Name, grains, stop).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException && !stop.IsCancellationRequested)
            {
                await Task.Delay(pause, time, stop).ConfigureAwait(false);
            }
        }
    }

    // The node may have moved.
    private NamedGateway FindCurrent(NamedGateway first) => directory.NodeGateways.FirstOrDefault(now => now.Name == first.Name, first);

    private ClientHost[] Take()
    {
        lock (_lock)
        {
            ClientHost[] hosts = [.. _hosts];
            _hosts.Clear();
            _open = [];
            return hosts;
        }
    }

    private static TimeSpan Double(TimeSpan pause) => pause * 2 < LongestPause ? pause * 2 : LongestPause;

    private static async Task StopAsync(ClientHost host)
    {
        using CancellationTokenSource limit = new(StopTimeout);
        await host.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // Do not wait for the disposal, which may hang on a silent node.
        _ = Task.Run(host.Dispose);
    }

    [LoggerMessage(41, LogLevel.Warning, "Node {Node} has no separate gateway connection. Its calls use the other gateways.")]
    private static partial void LogNotOpened(ILogger logger, string node, Exception cause);
}

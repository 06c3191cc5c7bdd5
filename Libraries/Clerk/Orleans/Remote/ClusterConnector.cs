using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>Starts an Orleans client in a host of its own, and finds the cause while it does not connect.</summary>
/// <param name="gateways">The gateways, for the diagnosis.</param>
/// <param name="security">The certificates, for the diagnosis.</param>
/// <param name="configure">Sets the cluster's ids and calls <see cref="ClusterClientSetup.UseCluster"/>.</param>
internal sealed class ClusterConnector(GatewayAddresses gateways, ClientSecurity security, Action<IClientBuilder> configure)
{
    private const int MaxStarts = 4;

    // A gateway of another cluster is known by then, so it receives no probe.
    private static readonly TimeSpan TimeBeforeProbe = TimeSpan.FromMilliseconds(300), ProbeInterval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StartSilence = TimeSpan.FromSeconds(1);
    private readonly ConnectionGuard _guard = new();
    private volatile string? _tlsProblem;

    /// <summary>Whether another cluster or a failure of TLS ends the attempts. Otherwise they go on: the silos may change.</summary>
    public bool FailsFast { get; init; }

    /// <summary>
    /// Whether the ClusterId is only a guess. With <see cref="FailsFast"/>, a gateway that closes the connection at once then counts as
    /// another cluster's. Before version 0.5, such a gateway may close every connection before it has sent its id.
    /// </summary>
    public bool IsGuess { get; init; }

    /// <summary>Whether a gateway has sent another ClusterId.</summary>
    public bool IsRefused => _guard.Refused.IsCompleted;

    /// <summary>Tells the user how to give a secret or certificates, as a sentence without its full stop.</summary>
    public required string TlsRemedy { get; init; }

    /// <summary>The reason why the client is not connected, without a full stop; null while it is unknown.</summary>
    public string? Cause => (_guard.Refused.IsCompletedSuccessfully ? _guard.Refused.Result : _tlsProblem ?? _guard.Cause)?.TrimEnd('.');

    /// <summary>Connects, and asks the cluster for its nodes and limits.</summary>
    /// <param name="timeout">The timeout; <see cref="TimeSpan.MaxValue"/> for none.</param>
    /// <param name="cancellationToken">Cancels the attempts.</param>
    /// <returns>The host, which has started.</returns>
    /// <exception cref="TimeoutException">No gateway answered in time.</exception>
    /// <exception cref="ClusterException">With <see cref="FailsFast"/>: the gateways belong to another cluster, or TLS fails.</exception>
    public async Task<IHost> ConnectAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using CancellationTokenSource starting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using CancellationTokenSource probing = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<IHost> start = StartAsync(Build, timeout, TimeProvider.System, starting.Token);
        Task probe = ProbeAsync(probing.Token);
        Task otherCluster = IsGuess ? Task.WhenAny(_guard.Refused, _guard.ClosedEarly) : _guard.Refused;
        if (FailsFast && await Task.WhenAny(start, probe, otherCluster).ConfigureAwait(false) != start)
            await starting.CancelAsync().ConfigureAwait(false);
        await ((Task)start).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await probing.CancelAsync().ConfigureAwait(false);
        if (!start.IsCompletedSuccessfully && !cancellationToken.IsCancellationRequested)
        {
            if (otherCluster.IsCompleted)
                throw new ClusterException(ClusterError.OtherCluster, Cause ?? "the gateway closed the connection");
            if (_tlsProblem is { } problem) throw new ClusterException(ClusterError.Configuration, problem);
            if (FailsFast && _guard.ClosedEarly.IsCompleted && !_guard.Connected.IsCompleted)
                throw new ClusterException(ClusterError.OtherCluster, Cause!);
        }

        IHost host = await start.ConfigureAwait(false);
        // A Clerk reads the limits only once. After a cancellation the caller still gets the host, and disposes it.
        HedgedCalls calls = new(host.Services.GetRequiredService<IGrainFactory>(), gateways: null);
        await ((Task)host.Services.GetRequiredService<ClusterDirectory>().RefreshAsync(calls, cancellationToken))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return host;
    }

    /// <summary>Returns the reason if TLS keeps this client from every gateway that is open, and null otherwise.</summary>
    public async Task<string?> FindTlsProblemAsync(CancellationToken cancellationToken)
    {
        (IPEndPoint[] ports, _) = await gateways.ResolveAsync(cancellationToken).ConfigureAwait(false);
        return await TlsProbe.FindProblemAsync(
            Array.ConvertAll(ports, static port => new DnsEndPoint(port.Address.ToString(), port.Port)), security.GatewayTls,
            arePeerPorts: false, TlsRemedy, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Starts a host. If it does not connect soon, starts further ones, and returns the first that connects.</summary>
    /// <remarks>
    /// A client asks one gateway for the cluster's silos. A paused gateway accepts the connection but does not answer. Each attempt waits
    /// twice as long as the one before it: on a busy machine, several at once would only slow each other down.
    /// </remarks>
    /// <param name="build">Creates a host that begins with another gateway each time.</param>
    /// <param name="timeout">The timeout for all attempts together; <see cref="TimeSpan.MaxValue"/> for none.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="TimeoutException">No host connected in time.</exception>
    internal static async Task<IHost> StartAsync(
        Func<int, IHost> build, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        TimeSpan silence = StartSilence;
        // Each has a token of its own: background services stop when the token of their start is cancelled.
        List<(IHost Host, CancellationTokenSource Stop)> hosts = [];
        Dictionary<Task, IHost> starting = [];
        IHost? up = null;
        try
        {
            while (true)
            {
                if (hosts.Count < MaxStarts)
                {
                    IHost host = build(hosts.Count);
                    CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                    hosts.Add((host, stop));
                    // Read now: the source may be disposed before the pool runs the start.
                    CancellationToken token = stop.Token;
                    starting.Add(Task.Run(() => host.StartAsync(token), CancellationToken.None), host);
                }

                TimeSpan left = timeout - time.GetElapsedTime(start);
                if (left <= TimeSpan.Zero) throw new TimeoutException($"Not connected within {timeout.TotalSeconds:0.#} s.");
                TimeSpan wait = hosts.Count < MaxStarts && left > silence ? silence
                    : timeout == TimeSpan.MaxValue ? Timeout.InfiniteTimeSpan
                    : left;
                Task ended;
                try
                {
                    ended = await Task.WhenAny(starting.Keys).WaitAsync(wait, time, cancellationToken).ConfigureAwait(false);
                }
                catch (TimeoutException)
                {
                    silence *= 2;
                    continue;
                }

                starting.Remove(ended, out IHost? first);
                if (ended.IsCompletedSuccessfully) return up = first!;
                // A start repeats failed connections itself, so the others would end in the same way.
                await ended.ConfigureAwait(false);
            }
        }
        finally
        {
            foreach ((IHost host, CancellationTokenSource stop) in hosts)
            {
                if (host == up) continue;
                // Do not wait for it, because it may hang.
                _ = Task.Run(
                    async () =>
                    {
                        await stop.CancelAsync().ConfigureAwait(false);
                        host.Dispose();
                        stop.Dispose();
                    }, CancellationToken.None);
            }
        }
    }

    // While no gateway accepts the client, a second host would not get further than the first.
    private ClientHost Build(int attempt) => new(client =>
    {
        _guard.AttachTo(client);
        configure(client);
        if (attempt > 0) client.Configure<GatewayOptions>(options => options.PreferredGatewayIndex = attempt);
    })
    {
        Due = attempt == 0 ? Task.CompletedTask : _guard.Connected, Failed = _guard.Report,
    };

    // Ends when it has found a problem and the connector fails fast.
    private async Task ProbeAsync(CancellationToken cancellationToken)
    {
        await _guard.Failed.WaitAsync(cancellationToken).ConfigureAwait(false);
        for (TimeSpan pause = TimeBeforeProbe; !FailsFast || _tlsProblem is null; pause = ProbeInterval)
        {
            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
            if (_guard.Refused.IsCompleted) return;
            _tlsProblem = await FindTlsProblemAsync(cancellationToken).ConfigureAwait(false);
        }
    }
}

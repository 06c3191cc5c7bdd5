using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Connects as an Orleans client, through gateways given by address.</summary>
internal sealed class OrleansConnector : IClusterConnector
{
    private const string HowToStart = "start one with: dotnet run -c Release --project Silo";

    // Orleans waits long for a missing gateway, but a user who forgot to start the cluster needs the error at once.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);

    // A client first asks one gateway for the cluster's silos. A paused gateway accepts the connection but does not answer until Orleans evicts its silo, so the client tries another one after a while.
    // Each attempt waits twice as long as the one before it: on a busy machine, several at once would only slow each other down.
    private static readonly TimeSpan StartSilence = TimeSpan.FromSeconds(1);
    private const int MaxStarts = 4;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    /// <inheritdoc/>
    public async Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken)
    {
        ClusterConfiguration? configuration = options.Config is { } config ? await EffectiveConfiguration.ReadAsync(config, ProbeTimeout, cancellationToken) : null;
        IReadOnlyList<Endpoint> endpoints = configuration is null
            ? Endpoint.TryParseList(options.Gateways, out IReadOnlyList<Endpoint> given, out string? problem) ? given : throw ClientException.Usage(problem)
            : [.. configuration.Nodes.Select(static node => new Endpoint(node.Host ?? node.Address.ToString(), node.Gateway))];
        IPEndPoint[] gateways = await ProbeAsync(endpoints, options, cancellationToken);
        string[] clusterIds = options.ClusterId is { } id ? [id] : [OrleansIds.ClusterId, ClusterOptions.DefaultClusterId];
        for (int i = 0; ; i++)
        {
            string clusterId = clusterIds[i];
            try
            {
                return new OrleansCluster(await StartAsync(attempt => Build(gateways, configuration, options, clusterId, attempt), options.Timeout, TimeProvider.System, cancellationToken));
            }
            catch (OtherClusterException e)
            {
                if (i + 1 == clusterIds.Length)
                    throw new ClientException($"the silos at {string.Join(",", gateways.AsEnumerable())} belong to another Orleans cluster: {e.Message.TrimEnd('.')}. Name their ClusterId with --cluster-id", e);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                await (configuration is null
                    ? TlsDiagnosis.CheckPlainAsync(endpoints, cancellationToken)
                    : TlsDiagnosis.CheckAsync(configuration, cancellationToken));
                throw new ClientException(
                    $"a program listens at {string.Join(",", gateways.AsEnumerable())} but does not answer as a Quorleans cluster ({e.GetType().Name}); is it still starting?", e);
            }
        }
    }

    /// <summary>Starts a host. If it does not connect soon, starts further ones, and returns the first that connects.</summary>
    /// <param name="build">Creates a host that begins with another gateway each time.</param>
    /// <param name="timeout">The timeout for all attempts together.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="TimeoutException">No host connected in time.</exception>
    internal static async Task<IHost> StartAsync(Func<int, IHost> build, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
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
                Task ended;
                try
                {
                    ended = await Task.WhenAny(starting.Keys).WaitAsync(hosts.Count < MaxStarts && left > silence ? silence : left, time, cancellationToken);
                }
                catch (TimeoutException)
                {
                    silence *= 2;
                    continue;
                }

                starting.Remove(ended, out IHost? first);
                if (ended.IsCompletedSuccessfully) return up = first!;
                if (starting.Count == 0 || ended.Exception?.InnerException is OtherClusterException) await ended;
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
                        await stop.CancelAsync();
                        host.Dispose();
                        stop.Dispose();
                    }, CancellationToken.None);
            }
        }
    }

    /// <summary>Finds the gateways' addresses, and waits until one of them accepts a connection. Those that do not listen now are kept, because they may return while others fail.</summary>
    /// <exception cref="ClientException">None does, or no name is known.</exception>
    internal static async Task<IPEndPoint[]> ProbeAsync(
        IReadOnlyList<Endpoint> endpoints, ConnectOptions options, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(options.Timeout < ProbeTimeout ? options.Timeout : ProbeTimeout);
        List<IPEndPoint> gateways = [];
        List<Task<bool>> probes = [];
        ClientException? unknown = null;
        foreach (Endpoint endpoint in endpoints)
        {
            try
            {
                foreach (IPEndPoint gateway in await ResolveAsync(endpoint, cancellationToken))
                {
                    gateways.Add(gateway);
                    probes.Add(LocalGateway.AcceptsAsync(gateway, limit.Token));
                }
            }
            catch (ClientException e)
            {
                // A container that is gone has no name. The others still serve.
                unknown = e;
            }
        }

        if (gateways.Count == 0 && unknown is not null) throw unknown;

        while (probes.Count > 0)
        {
            Task<bool> probe = await Task.WhenAny(probes);
            probes.Remove(probe);
            if (await probe) return [.. gateways];
        }

        cancellationToken.ThrowIfCancellationRequested();
        string how = options.Config is null ? HowToStart : $"start its nodes with: dotnet run -c Release --project Silo -- --config {options.Config} --node NAME";
        throw new ClientException($"no Quorleans cluster at {string.Join(", ", endpoints)}; {how}");
    }

    private static async Task<IEnumerable<IPEndPoint>> ResolveAsync(Endpoint endpoint, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(endpoint.Host, out IPAddress? literal)) return [new IPEndPoint(literal, endpoint.Port)];
        if (endpoint.Host.Equals(LocalGateway.Host, StringComparison.OrdinalIgnoreCase) && await LocalGateway.FindAsync(endpoint.Port, cancellationToken) is { } here) return [here];
        try
        {
            IPAddress[] addresses = await Dns.GetHostAddressesAsync(endpoint.Host, cancellationToken);
            return addresses.Select(address => new IPEndPoint(address, endpoint.Port));
        }
        catch (SocketException e)
        {
            throw new ClientException($"the host {endpoint.Host} of --gateway is not known: {e.Message}", e);
        }
    }

    private static GuardedHost Build(IPEndPoint[] gateways, ClusterConfiguration? configuration, ConnectOptions options, string clusterId, int attempt)
    {
        ConnectionGuard guard = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddSingleton<IHostLifetime, ManualHostLifetime>();
        builder.UseOrleansClient(client =>
        {
            if (configuration is not null) client.UseQuorleansClustering(configuration);
            else client.UseStaticClustering(gateways);
            // Clients use the id of the service only for providers of their own.
            client.Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (clusterId, clusterId));
            guard.AttachTo(client);

            // The time after which returned gateways are used again.
            client.Configure<GatewayOptions>(gateway =>
            {
                gateway.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1);
                if (attempt > 0) gateway.PreferredGatewayIndex = attempt % gateways.Length;
            });
            client.Configure<ConnectionOptions>(connection =>
            {
                connection.OpenConnectionTimeout = TimeSpan.FromSeconds(2);
                connection.ConnectionRetryDelay = TimeSpan.FromMilliseconds(200);
            });
            client.Configure<ClientMessagingOptions>(messaging => messaging.MaxMessageBodySize = 8 * 1024 * 1024);
            client.UseConnectionRetryFilter(async (_, cancellationToken) =>
            {
                await Task.Delay(RetryPause, cancellationToken);
                return true;
            });
        });
        builder.Services.AddQuorleansClerk(clerk =>
        {
            clerk.OperationTimeout = options.Timeout;
            clerk.AttemptTimeout = options.AttemptTimeout ?? clerk.AttemptTimeout;
            clerk.Batching = options.Batch;
            if (configuration is not null) clerk.Nodes = configuration.NodesToAsk(configuration.Founders.Select(static node => node.Name));
            options.ConfigureClerk?.Invoke(clerk);
        });
        return new GuardedHost(builder.Build(), guard);
    }
}

using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Gives the command line's options to a <see cref="ClusterConnector"/>, and turns its failures into the CLI's errors.</summary>
internal sealed class OrleansConnector : IClusterConnector
{
    /// <inheritdoc/>
    public async Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken)
    {
        ClusterConfiguration? configuration = options.Config is { } config
            ? await EffectiveConfiguration.ReadAsync(config, options.Security, options.AnswerTimeout, cancellationToken)
            : null;
        ClientSecurity security = options.Security.Open(configuration);
        GatewayAddresses gateways = configuration is null
            ? Parse(options.Gateways)
            : new GatewayAddresses(() => configuration.Nodes.Select(ConfiguredDirectory.GatewayOf));
        (gateways, IPEndPoint[] addresses) = await ProbeAsync(gateways, options, cancellationToken);
        string found = string.Join(",", addresses.AsEnumerable());
        // The usual ids are tried quickly, and then again with patience unless a gateway has named another one.
        Queue<(string Id, bool IsGuess)> attempts = new(
            options.ClusterId is { } id ? [(id, false)] : [(OrleansIds.ClusterId, true), (ClusterOptions.DefaultClusterId, true)]);
        while (true)
        {
            (string clusterId, bool isGuess) = attempts.Dequeue();
            ClusterConnector connector = new(gateways, security, client =>
            {
                if (configuration is null)
                    client.UseCluster(
                        _ => new LearnedDirectory(gateways, security) { Timeout = options.Timeout / 2 }, security.NeedsLogin);
                else
                    ConfiguredDirectory.AddTo(client, configuration, configuration.HasApplicationTls ? security.Gateways : null);
                // Clients use the id of the service only for providers of their own.
                client.Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (clusterId, clusterId));
                AddClients(client.Services, options);
                client.Services.AddQuorleansClerk(clerk => Configure(clerk, options, configuration));
            })
            {
                FailsFast = true, IsGuess = isGuess, TlsRemedy = TlsDiagnosis.Remedy,
            };
            try
            {
                return new OrleansCluster(await connector.ConnectAsync(options.Timeout, cancellationToken), options)
                {
                    FirstGateways = gateways.Addresses,
                };
            }
            catch (ClusterException e) when (e.Error == ClusterError.OtherCluster)
            {
                if (isGuess && !connector.IsRefused) attempts.Enqueue((clusterId, false));
                if (attempts.Count > 0) continue;
                throw new ClientException(
                    $"the silos at {found} belong to another Orleans cluster: {e.Message}. Name their ClusterId with --cluster-id", e);
            }
            catch (ClusterException e)
            {
                throw new ClientException(e.Message, e);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                // A short timeout may end before the connector's own probe.
                string? problem = await connector.FindTlsProblemAsync(cancellationToken);
                throw new ClientException(
                    problem ?? $"a program listens at {found} but does not answer as a Quorleans cluster ({CallFailure.Describe(e)}); "
                    + "is it still starting, or are most nodes down? "
                    + "A port-forward or a tunnel needs the same port number at both ends", e);
            }
        }
    }

    /// <inheritdoc/>
    public async Task<bool> UsesFallbackAsync(ConnectOptions options, CancellationToken cancellationToken)
    {
        if (options.FallbackGateway is null) return false;
        GatewayAddresses first = Parse(options.Gateways);
        try
        {
            if ((await ProbeAsync(first, options, cancellationToken)).Gateways != first) return true;

            // The further processes of an application take the same gateway ports as a server.
            using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(options.AnswerTimeout);
            return options.ServerHttp is { } http && !await LocalGateway.AcceptsAsync(IPEndPoint.Parse(http), limit.Token);
        }
        catch (ClientException)
        {
            return false;
        }
    }

    /// <summary>Finds the gateways' addresses, and waits until one accepts a connection. If none does, tries the fallback.</summary>
    /// <remarks>Orleans waits long for a missing gateway, but a user who forgot to start the cluster needs the error at once.</remarks>
    /// <exception cref="ClientException">Nothing accepts a connection, or no name is known.</exception>
    internal static async Task<(GatewayAddresses Gateways, IPEndPoint[] Found)> ProbeAsync(
        GatewayAddresses first, ConnectOptions options, CancellationToken cancellationToken)
    {
        // The two are different clusters, so they never share a list.
        GatewayAddresses[] clusters = options.FallbackGateway is { } fallback ? [first, Parse(fallback)] : [first];
        foreach (GatewayAddresses gateways in clusters)
        {
            (IPEndPoint[] found, string unknown) = await gateways.ResolveAsync(cancellationToken);
            if (found.Length == 0) throw new ClientException($"no host of a gateway is known ({unknown})");
            if (await AnyAcceptsAsync(found, options.AnswerTimeout, cancellationToken)) return (gateways, found);
        }

        string how = options.Config is null
            ? "start your application or Quorleans.Silo, or name its gateway with --gateway HOST:PORT"
            : $"start its nodes with: Quorleans.Silo --config {options.Config} --node NAME";
        string tried = string.Join(", ", clusters.SelectMany(static one => one.Addresses).Select(GatewayAddresses.Format));
        throw new ClientException($"no Quorleans cluster at {tried}; {how}");
    }

    /// <summary>Whether one of the gateways accepts a connection within a time.</summary>
    internal static async Task<bool> AnyAcceptsAsync(IPEndPoint[] gateways, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        await foreach (Task<bool> probe in Task.WhenEach(gateways.Select(gateway => LocalGateway.AcceptsAsync(gateway, limit.Token))))
            if (await probe) return true;
        cancellationToken.ThrowIfCancellationRequested();
        return false;
    }

    private static GatewayAddresses Parse(string text) =>
        Endpoint.TryParseList(text, out IReadOnlyList<Endpoint> given, out string? problem)
            ? new GatewayAddresses(() => given.Select(static endpoint => endpoint.ToDns()))
            : throw ClientException.Usage(problem);

    private static void AddClients(IServiceCollection services, ConnectOptions options)
    {
        services.AddSingleton<IShardController>(client =>
            new ShardController(client.GetRequiredService<IGrainFactory>(), client.GetService<INodeGateways>())
            {
                Timeout = options.Timeout,
            });
        services.AddSingleton<IJobs>(client =>
            new JobsClient(client.GetRequiredService<IGrainFactory>(), TimeProvider.System, client.GetService<INodeGateways>())
            {
                Timeout = options.TimeoutOr(JobsClient.DefaultTimeout),
            });
    }

    private static void Configure(ClerkOptions clerk, ConnectOptions options, ClusterConfiguration? configuration)
    {
        clerk.OperationTimeout = options.Timeout;
        clerk.AttemptTimeout = options.AttemptTimeout ?? clerk.AttemptTimeout;
        clerk.Batching = options.Batch;
        if (configuration is not null) clerk.Nodes = configuration.NodesToAsk(configuration.Founders.Select(static node => node.Name));
        options.ConfigureClerk?.Invoke(clerk);
    }
}

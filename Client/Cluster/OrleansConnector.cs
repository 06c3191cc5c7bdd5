using System.Net;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Gives the command line's options to a <see cref="ClusterConnector"/>, and turns its failures into the CLI's errors.</summary>
internal sealed class OrleansConnector : IClusterConnector
{
    private const string HowToStart = "start one with: dotnet run -c Release --project Silo";

    // Orleans waits long for a missing gateway, but a user who forgot to start the cluster needs the error at once.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);
    private const int ProbesInTimeout = 5;

    /// <inheritdoc/>
    public async Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken)
    {
        ClusterConfiguration? configuration = options.Config is { } config
            ? await EffectiveConfiguration.ReadAsync(config, options.Security, ProbeTimeoutOf(options), cancellationToken)
            : null;
        ClientSecurity security = options.Security.Open(configuration);
        GatewayAddresses gateways = configuration is null
            ? Parse(options.Gateways)
            : new GatewayAddresses(() => configuration.Nodes.Select(ConfiguredDirectory.GatewayOf));
        string found = string.Join(",", (await ProbeAsync(gateways, options, cancellationToken)).AsEnumerable());
        // The usual ids are tried quickly, and then again with patience unless a gateway has named another one.
        Queue<(string Id, bool IsGuess)> attempts = new(
            options.ClusterId is { } id ? [(id, false)] : [(OrleansIds.ClusterId, true), (ClusterOptions.DefaultClusterId, true)]);
        while (true)
        {
            (string clusterId, bool isGuess) = attempts.Dequeue();
            ClusterConnector connector = new(gateways, security, client =>
            {
                if (configuration is null)
                    client.UseCluster(_ => new LearnedDirectory(gateways, security), security.Credentials is not null);
                else
                    ConfiguredDirectory.AddTo(client, configuration, configuration.HasApplicationTls ? security.Gateways : null);
                // Clients use the id of the service only for providers of their own.
                client.Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (clusterId, clusterId));
                client.Services.AddQuorleansClerk(clerk => Configure(clerk, options, configuration));
            })
            {
                FailsFast = true, IsGuess = isGuess, TlsRemedy = TlsDiagnosis.Remedy,
            };
            try
            {
                return new OrleansCluster(await connector.ConnectAsync(options.Timeout, cancellationToken));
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
                    problem ?? $"a program listens at {found} but does not answer as a Quorleans cluster ({e.GetType().Name}); "
                    + "is it still starting?", e);
            }
        }
    }

    /// <summary>Finds the gateways' addresses, and waits until one of them accepts a connection.</summary>
    /// <exception cref="ClientException">None does, or no name is known.</exception>
    internal static async Task<IPEndPoint[]> ProbeAsync(
        GatewayAddresses gateways, ConnectOptions options, CancellationToken cancellationToken)
    {
        (IPEndPoint[] found, string unknown) = await gateways.ResolveAsync(cancellationToken);
        if (found.Length == 0) throw new ClientException($"no host of a gateway is known ({unknown})");
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(options.Timeout < ProbeTimeout ? options.Timeout : ProbeTimeoutOf(options));
        await foreach (Task<bool> probe in Task.WhenEach(found.Select(gateway => LocalGateway.AcceptsAsync(gateway, limit.Token))))
            if (await probe) return found;
        cancellationToken.ThrowIfCancellationRequested();
        string how = options.Config is null
            ? HowToStart
            : $"start its nodes with: dotnet run -c Release --project Silo -- --config {options.Config} --node NAME";
        string given = string.Join(", ", gateways.Addresses.Select(GatewayAddresses.Format));
        throw new ClientException($"no Quorleans cluster at {given}; {how}");
    }

    /// <summary>The wait for a silent host. It grows with a long timeout, which a user sets for a slow network or a busy machine.</summary>
    internal static TimeSpan ProbeTimeoutOf(ConnectOptions options) =>
        options.Timeout / ProbesInTimeout > ProbeTimeout ? options.Timeout / ProbesInTimeout : ProbeTimeout;

    private static GatewayAddresses Parse(string text) =>
        Endpoint.TryParseList(text, out IReadOnlyList<Endpoint> given, out string? problem)
            ? new GatewayAddresses(() => given.Select(static endpoint => endpoint.ToDns()))
            : throw ClientException.Usage(problem);

    private static void Configure(ClerkOptions clerk, ConnectOptions options, ClusterConfiguration? configuration)
    {
        clerk.OperationTimeout = options.Timeout;
        clerk.AttemptTimeout = options.AttemptTimeout ?? clerk.AttemptTimeout;
        clerk.Batching = options.Batch;
        if (configuration is not null) clerk.Nodes = configuration.NodesToAsk(configuration.Founders.Select(static node => node.Name));
        options.ConfigureClerk?.Invoke(clerk);
    }
}

using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>Manages the nodes and users of any cluster through its gateways, without a configuration file or an HTTP port.</summary>
/// <param name="connector">Connects; the CLI's one keeps the connection between calls.</param>
/// <param name="options">The gateways.</param>
/// <param name="time">The clock.</param>
internal sealed class GatewayNodeAdmin(IClusterConnector connector, ConnectOptions options, TimeProvider time) : INodeAdmin
{
    private const string Running = nameof(NodeState.Running);

    // A graceful stop hands the leaderships over first, and a start reads the whole log.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(60), StartTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<NodeReport>> ListAsync(CancellationToken cancellationToken)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        return await ListAsync(cluster, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<string> FindNodeAsync(string name, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        return cluster.NodeOf(name);
    }

    /// <inheritdoc/>
    public async Task<NodeReport> StopAsync(string node, bool abrupt, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        NodeReport report = Find(await ListAsync(cluster, cancellationToken), node);
        if (!report.IsRunning()) throw new ClientException($"node {node} cannot be stopped: it is not running");
        Read<bool>(await cluster.OperateAsync(node, grain => grain.StopNode(abrupt), options.Timeout, cancellationToken));
        long start = time.GetTimestamp();
        // One survey may miss a node that is only slow.
        for (int misses = 0; misses < 2;)
        {
            if (time.GetElapsedTime(start) > StopTimeout) throw new ClientException($"node {node} is still stopping; see: node list");
            await Task.Delay(Pause, time, cancellationToken);
            // Silence is the expected result, so a long --timeout must not prolong each survey.
            ClusterReports reports = await cluster.SurveyAsync(NodeCalls.Timeout, cancellationToken);
            misses = reports.Nodes.Any(one => one.Name == node && one.State == Running) ? 0 : misses + 1;
        }

        return report with { State = nameof(NodeState.Stopped) };
    }

    /// <inheritdoc/>
    public async Task<NodeReport> StartAsync(string node, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        IReadOnlyList<NodeReport> nodes = await ListAsync(cluster, cancellationToken);
        NodeReport report = Find(nodes, node);
        if (report.IsRunning()) throw new ClientException($"node {node} runs already");
        Read<bool>(await cluster.OperateAsync(
            AnyRunning(nodes), grain => grain.StartNode(node), options.TimeoutOr(StartTimeout), cancellationToken));
        return report with { State = Running, Detail = null };
    }

    /// <inheritdoc/>
    public async Task<ClusterOverview> GetOverviewAsync(CancellationToken cancellationToken)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        return ClusterAssessment.Of(await SurveyAsync(cluster, cancellationToken));
    }

    /// <inheritdoc/>
    public async Task<EventList> GetEventsAsync(long sinceMs, CancellationToken cancellationToken)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        ClusterOverview overview = ClusterAssessment.Of(await SurveyAsync(cluster, cancellationToken));
        EventList events = await cluster.OpenJournals(overview).ReadEventsAsync(sinceMs, limit: 0).WaitAsync(cancellationToken);
        if (events.Missing.Count < overview.Nodes.Count) return events;
        bool hasEarlier = overview.Nodes.Any(static node => node.IsRunning && node.Details?.Recent is null);
        throw new ClientException(hasEarlier
            ? "nodes before 0.9 neither keep nor forward events; name an upgraded node with --gateway"
            : "no node answers; see: status");
    }

    /// <summary>Lets a running node change the nodes or users.</summary>
    /// <param name="call">The call.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <param name="spared">A node that is called only if no other one runs.</param>
    /// <exception cref="ClientException">The node refuses, or none answers.</exception>
    public async Task<T> OperateAsync<T>(
        Func<IOperatorGrain, Task<OperatorReply>> call, CancellationToken cancellationToken, string? spared = null)
    {
        await using ICluster cluster = await connector.ConnectAsync(options, cancellationToken);
        string node = AnyRunning((await ListAsync(cluster, cancellationToken)).OrderBy(one => one.Node == spared));
        return Read<T>(await cluster.OperateAsync(node, call, options.Timeout, cancellationToken));
    }

    private static T Read<T>(OperatorReply reply) =>
        reply.Error is { } error ? throw new ClientException(error) : JsonSerializer.Deserialize<T>(reply.Json, JsonSerializerOptions.Web)!;

    private static NodeReport Find(IReadOnlyList<NodeReport> nodes, string node) => nodes.FirstOrDefault(one => one.Node == node)
        ?? throw new ClientException($"there is no node {node}; the nodes are {string.Join(", ", nodes.Select(static one => one.Node))}");

    private static string AnyRunning(IEnumerable<NodeReport> nodes) =>
        nodes.FirstOrDefault(NodeReports.IsRunning)?.Node ?? throw new ClientException("no node answers; see: status");

    private static async Task<IReadOnlyList<NodeReport>> ListAsync(ICluster cluster, CancellationToken cancellationToken) =>
    [
        .. from node in (await SurveyAsync(cluster, cancellationToken)).Nodes.OrderBy(static node => node.Name, NameOrder.Instance)
           let place = cluster.Layout?.Nodes.FirstOrDefault(one => one.Name == node.Name)
           select new NodeReport(
               node.Name, node.State == Running ? Running : "Down",
               place is { Gateway: > 0 } ? new Endpoint(place.GatewayHost, place.Gateway).ToString() : "", place?.SiloPort ?? 0,
               node.Details?.DataDirectory ?? "", node.Detail),
    ];

    private static async Task<ClusterReports> SurveyAsync(ICluster cluster, CancellationToken cancellationToken)
    {
        ClusterReports reports = await cluster.SurveyAsync(cancellationToken);
        bool isSilent = !reports.Nodes.Any(static node => node.State == Running);
        if (isSilent && await cluster.FindOutageAsync(cancellationToken) is { } outage) throw new ClientException(outage);

        // Such as a user that the cluster refuses.
        return isSilent && reports.Failures.FirstOrDefault(static failure => failure.Error != FailedCall.NotInCluster) is { } first
            ? throw new ClientException($"no node answers ({first.Node}: {first.Error})")
            : reports;
    }
}

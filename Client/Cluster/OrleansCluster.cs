using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Client;

/// <summary>A cluster behind an Orleans client.</summary>
/// <param name="host">The client's host, which has started. This object stops it.</param>
/// <param name="connection">Has the timeouts.</param>
internal sealed class OrleansCluster(IHost host, ConnectOptions connection) : ICluster
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);
    private readonly IClusterClient _client = host.Services.GetRequiredService<IClusterClient>();
    private readonly INodeGateways? _gateways = host.Services.GetService<INodeGateways>();
    private readonly HedgedCalls _calls = new(host.Services.GetRequiredService<IClusterClient>(), host.Services.GetService<INodeGateways>());
    private readonly ClerkOptions _options = host.Services.GetRequiredService<IOptions<ClerkOptions>>().Value;

    /// <inheritdoc/>
    public IClerk Clerk { get; } = host.Services.GetRequiredService<IClerk>();

    /// <inheritdoc/>
    public int MaxValueBytes => _options.Limits.MaxValueBytes;

    /// <inheritdoc/>
    public ClusterLayout? Layout => (host.Services.GetService<ClusterDirectory>() as LearnedDirectory)?.Layout;

    /// <inheritdoc/>
    public ShardFunction ShardFunction => _options.Shards;

    /// <summary>The gateways with which the client was started.</summary>
    public IEnumerable<DnsEndPoint> FirstGateways { get; init; } = [];

    // The Clerk's list also has the nodes that were added later.
    private IReadOnlyList<string> InitialNodes => Layout is { } layout
        ? [.. layout.Nodes.Where(static node => node.IsInitial).Select(static node => node.Name)]
        : _options.Nodes;

    /// <summary>Creates another Clerk on the same connection, with its own session. The caller disposes it.</summary>
    public OrleansClerk CreateClerk() => host.Services.CreateQuorleansClerk(_options);

    /// <inheritdoc/>
    public IGroupAdministrator Members { get; } = new GroupAdministrator(
        host.Services.GetRequiredService<IClusterClient>(), host.Services.GetRequiredService<IOptions<ClerkOptions>>().Value.Nodes,
        gateways: host.Services.GetService<INodeGateways>())
    {
        Timeout = connection.Timeout, AnswerTimeout = connection.AnswerTimeout,
    };

    /// <inheritdoc/>
    public async Task<GetResult> GetFromAsync(string node, byte[] key, CancellationToken cancellationToken)
    {
        (string group, IReadOnlyList<string> nodes) = FindGroup(await FindMapAsync(cancellationToken), key);
        if (node == "follower")
        {
            IReadOnlyList<ReplicaReport> replicas = await GetReplicasAsync(group, nodes, cancellationToken);
            node = replicas.FirstOrDefault(static replica => replica.Status is { IsRunning: true, IsFollower: true })?.Node
                ?? throw new ClientException($"{group}, the key's group, has no follower now; see: status");
        }

        ClerkOptions options = new() { Group = group, Limits = _options.Limits, OperationTimeout = _options.OperationTimeout, AttemptTimeout = _options.AttemptTimeout };
        return await new ReplicaReader(_client, options, gateways: _gateways).GetAsync(this.NodeOf(node), key, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<TimeSpan?> GetTimeToLiveAsync(ScanItem item, CancellationToken cancellationToken) =>
        (await KeyLifetimes.ReadAsync(host.Services, [item], cancellationToken))[0];

    // Without a map, the first group is the best guess.
    private (string Group, IReadOnlyList<string> Nodes) FindGroup(ShardMap? map, byte[] key)
    {
        int shard = key.Length == 0 ? 0 : _options.Shards.Of(key).Value;
        return map is not null && shard < map.Shards.Length && map.Find(map.Shards[shard].Owner) is { } owner
            ? (GroupNames.Of(owner.Gid), [.. owner.Nodes.Select(static node => node.Name)])
            : (_options.Group, _options.Nodes);
    }

    /// <inheritdoc/>
    public IJobs Jobs { get; } = host.Services.GetRequiredService<IJobs>();

    /// <inheritdoc/>
    public IShardController Shards { get; } = host.Services.GetRequiredService<IShardController>();

    /// <inheritdoc/>
    public async Task<IReadOnlyList<ShardReport>?> GetShardsAsync(string group, string node, CancellationToken cancellationToken)
    {
        try
        {
            return await _calls.CallAsync(
                node, route => Replica(route, group, node).GetShards(), HedgedCalls.QuestionSilence, connection.AnswerTimeout,
                cancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<ReplicaReport>> GetReplicasAsync(CancellationToken cancellationToken)
    {
        ClusterConfiguration? configuration = host.Services.GetService<ClusterConfiguration>();
        List<(string Group, IReadOnlyList<string> Nodes)> groups =
            [(GroupNames.Controller, configuration is null ? InitialNodes : [.. configuration.Founders.Select(static node => node.Name)])];
        if (configuration is not null) groups.Insert(0, (GroupNames.Members, [.. configuration.MemberNodes.Select(static node => node.Name)]));
        ShardMap? map = await FindMapAsync(cancellationToken);
        Task<IReadOnlyList<ReplicaReport>> table = configuration is null ? FindTableAsync(map, cancellationToken) : Task.FromResult<IReadOnlyList<ReplicaReport>>([]);
        if (map is not null)
            groups.AddRange(map.Groups.OrderBy(static place => place.Gid)
                .Select(static place => (GroupNames.Of(place.Gid), (IReadOnlyList<string>)[.. place.Nodes.Select(static node => node.Name)])));
        else
            groups.Add((_options.Group, _options.Nodes));
        IReadOnlyList<ReplicaReport>[] reports = await Task.WhenAll(groups.Select(group => GetReplicasAsync(group.Group, group.Nodes, cancellationToken)));
        return [.. await table, .. reports.SelectMany(static report => report)];
    }

    /// <inheritdoc/>
    public Task<ClusterReports> SurveyAsync(CancellationToken cancellationToken) =>
        SurveyAsync(connection.AnswerTimeout, cancellationToken);

    /// <inheritdoc/>
    public Task<ClusterReports> SurveyAsync(TimeSpan answerTimeout, CancellationToken cancellationToken) =>
        ClientSurvey.CollectAsync(host.Services, answerTimeout, cancellationToken);

    /// <inheritdoc/>
    public JournalReader OpenJournals(ClusterOverview overview) => new(overview, host.Services, connection.AnswerTimeout);

    // The silos of an application keep their membership table in a group, too. An embedded cluster has no such group.
    private async Task<IReadOnlyList<ReplicaReport>> FindTableAsync(ShardMap? map, CancellationToken cancellationToken)
    {
        IReadOnlyList<ReplicaReport> reports = await GetReplicasAsync(GroupNames.Members, [.. _options.Nodes.Union(map?.Nodes.Select(static node => node.Name) ?? [], StringComparer.Ordinal)], cancellationToken);
        HashSet<string> members = [.. reports.SelectMany(static report => report.Status?.Members ?? []).Select(static member => member.Node)];
        return [.. reports.Where(report => members.Contains(report.Node))];
    }

    private async Task<IReadOnlyList<ReplicaReport>> GetReplicasAsync(string group, IReadOnlyList<string> nodes, CancellationToken cancellationToken)
    {
        SortedDictionary<string, ReplicaReport> reports = new(NameOrder.Instance);
        await AskAsync(group, nodes, reports, cancellationToken);
        // The first group may have moved away from these nodes.
        if (reports.Values.All(static report => report.Status is not { Members.Count: > 0 })) await AskAsync(group, _options.Nodes.Where(node => !reports.ContainsKey(node)), reports, cancellationToken);

        // The given names are only the first nodes to ask. The replicas name the members.
        List<string> members = [.. reports.Values.SelectMany(report => report.Status?.Members ?? []).Select(member => member.Node).Distinct(StringComparer.Ordinal)];
        await AskAsync(group, members.Where(node => !reports.ContainsKey(node)), reports, cancellationToken);
        return [.. reports.Values.Where(report => members.Count == 0 || members.Contains(report.Node) || report.Status is not null)];
    }

    /// <inheritdoc/>
    public async Task<string?> TransferLeadershipAsync(string group, string node, CancellationToken cancellationToken)
    {
        IReadOnlyList<ReplicaReport> all = await GetReplicasAsync(cancellationToken);
        ReplicaReport[] replicas = [.. all.Where(replica => replica.Group == group)];
        if (replicas.Length == 0)
            return $"there is no group {group}; there is {string.Join(", ", all.Select(replica => replica.Group).Distinct())}";
        if (!replicas.Any(replica => replica.Node == node))
            return $"{group} has no replica on {node}; it has on {string.Join(", ", replicas.Select(replica => replica.Node))}";
        string? problem = null;
        try
        {
            long start = TimeProvider.System.GetTimestamp();
            ReplicaStatus leader = ReplicaStatus.FindLeader(replicas.Select(static replica => replica.Status))
                ?? await Members.GetMembersAsync(group, cancellationToken);
            while ((problem = await AskToTransferAsync(leader, node, cancellationToken)) is not null)
            {
                long term = leader.Term;
                leader = await Members.GetMembersAsync(group, cancellationToken);
                if (TimeProvider.System.GetElapsedTime(start) > connection.Timeout) return problem;
                // Raft gives a transfer up after one election timeout, which a busy node or one that catches up may miss.
                bool wasSlow = problem.Contains("did not take over", StringComparison.Ordinal)
                    && replicas.Any(replica => replica.Node == node && replica.Status is { IsRunning: true });
                if (leader.Term == term && !wasSlow) return problem;
            }

            return null;
        }
        catch (MembershipException e)
        {
            return problem ?? e.Message;
        }
    }

    private async Task<string?> AskToTransferAsync(ReplicaStatus leader, string node, CancellationToken cancellationToken)
    {
        if (leader.Node == node) return null;
        try
        {
            return await _calls.CallAsync(
                leader.Node, route => Replica(route, leader.Group, leader.Node).TransferLeadership(node), HedgedCalls.ChangeSilence,
                _options.OperationTimeout, cancellationToken);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or UnauthorizedAccessException)
            && !cancellationToken.IsCancellationRequested)
        {
            return $"{leader.Node} does not answer; status shows the current leader";
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Reading a capture needs the role in every release that has users. No capture has the ticket 0, so nothing is read.
    /// </remarks>
    public async Task RequireOperatorAsync(CancellationToken cancellationToken)
    {
        IEnumerable<string> listed = (await FindMapAsync(cancellationToken))?.Nodes.Select(static node => node.Name) ?? [];
        await foreach (Task<string?> answer in Task.WhenEach(_options.Nodes.Union(listed, StringComparer.Ordinal).Select(RefusalOfAsync)))
        {
            if (await answer is not { } refusal) continue;
            if (refusal.Length == 0) return;
            throw new UnauthorizedAccessException(refusal);
        }

        cancellationToken.ThrowIfCancellationRequested();
        throw new ClientException("no node answers, so nothing was changed; see: status");

        // Empty if the node allows the call, and null if it does not answer.
        async Task<string?> RefusalOfAsync(string node)
        {
            try
            {
                return await _calls.CallAsync(node, ReadAsync, HedgedCalls.ChangeSilence, _options.OperationTimeout, cancellationToken);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return (e as UnauthorizedAccessException)?.Message;
            }

            async Task<string> ReadAsync(IGrainFactory route)
            {
                await Replica(route, _options.Group, node).ReadCapture(0, 0, []);
                return "";
            }
        }
    }

    /// <inheritdoc/>
    public async Task<OperatorReply> OperateAsync(
        string node, Func<IOperatorGrain, Task<OperatorReply>> call, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            // Only a failed route is followed by the next one, because a second removal would report an error.
            return await _calls.CallAsync(node, route => call(route.GetGrain<IOperatorGrain>(node)), timeout, timeout, cancellationToken);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or UnauthorizedAccessException or OperationCanceledException))
        {
            throw new ClientException($"node {node} does not answer ({CallFailure.Describe(e)}), so the outcome is unknown. "
                + "For nodes of an earlier release, this command needs --config or --http", e);
        }
    }

    /// <inheritdoc/>
    public async Task<T> AskAutopilotAsync<T>(string node, Func<IAutopilotGrain, Task<T>> call, CancellationToken cancellationToken)
    {
        try
        {
            return await _calls.CallAsync(
                node, route => call(route.GetGrain<IAutopilotGrain>(node)),
                HedgedCalls.ChangeSilence, _options.OperationTimeout, cancellationToken);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or UnauthorizedAccessException)
            && !cancellationToken.IsCancellationRequested)
        {
            throw new ClientException($"the autopilot on {node} does not answer ({CallFailure.Describe(e)}); repeat the command",
                e);
        }
    }

    /// <inheritdoc/>
    public async Task<IStoreReader> CaptureAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            StoreCapture capture = await StoreCapture.OpenAsync(
                _client, Shards, _gateways, connection.TimeoutOr(timeout), cancellationToken: cancellationToken);
            capture.ReadTimeout = connection.Timeout;
            return new CaptureReader(capture);
        }
        catch (Exception e) when (e is TimeoutException or ShardControllerException)
        {
            throw new ClientException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        using CancellationTokenSource limit = new(StopTimeout);
        try
        {
            await host.StopAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            // The gateways detect the end of the connection in any case.
        }

        if (host is IAsyncDisposable disposable) await disposable.DisposeAsync();
        else host.Dispose();
    }

    private static IRaftReplicaGrain Replica(IGrainFactory route, string group, string node) => route.GetGrain<IRaftReplicaGrain>($"{group}/{node}");

    /// <inheritdoc/>
    public Task<string?> FindOutageAsync(CancellationToken cancellationToken)
    {
        IEnumerable<DnsEndPoint> learned =
            from node in Layout?.Nodes ?? []
            where node is { Gateway: > 0, GatewayHost.Length: > 0 }
            select new DnsEndPoint(node.GatewayHost, node.Gateway);
        return Outage.FindAsync([.. FirstGateways.Union(learned)], connection.AnswerTimeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<ShardMap?> FindMapAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await Shards.GetMapAsync(cancellationToken).WaitAsync(connection.AnswerTimeout, cancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return null;
        }
    }

    private async Task AskAsync(
        string group, IEnumerable<string> nodes, SortedDictionary<string, ReplicaReport> reports, CancellationToken cancellationToken)
    {
        foreach (ReplicaReport report in await Task.WhenAll(nodes.Select(node => AskAsync(group, node, cancellationToken))))
            reports[report.Node] = report;
    }

    /// <summary>Calls a node as the Clerk does, for an answer that needs no work.</summary>
    internal Task PingAsync(string node)
    {
        // No replica has this incarnation, so the node refuses the read at once.
        SubmitRequests request = new([GroupNames.Controller], [new SubmitRequest(long.MaxValue, isQuery: true, [])]);
        INodeLink link = host.Services.GetService<INodeLinks>()?.Find(node, 0) ?? new GrainCalls(_client, node, home: null);
        return link.SubmitAsync(request);
    }

    /// <summary>Asks one node for the state of its replica of a group.</summary>
    internal async Task<ReplicaReport> AskAsync(string group, string node, CancellationToken cancellationToken)
    {
        try
        {
            ReplicaStatus status = await _calls.CallAsync(
                node, route => Replica(route, group, node).GetState(), HedgedCalls.QuestionSilence, connection.AnswerTimeout,
                cancellationToken);
            return new ReplicaReport(group, node, status, null);
        }
        catch (TimeoutException)
        {
            return new ReplicaReport(group, node, null, $"no answer within {connection.AnswerTimeout.TotalSeconds} s");
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return new ReplicaReport(group, node, null, CallFailure.Describe(e));
        }
    }
}

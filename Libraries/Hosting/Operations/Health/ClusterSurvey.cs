using System.Collections.Concurrent;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Collects the reports of all nodes once, from a silo or from a client. It asks the nodes at the same time.</summary>
/// <param name="askNode">Asks a node for its report. It must time out soon.</param>
/// <param name="askReplica">Asks a node (the second argument) about a group (the first one). It must time out soon.</param>
/// <param name="time">The clock.</param>
internal sealed class ClusterSurvey(
    Func<string, Task<NodeDetails>> askNode, Func<string, string, Task<ReplicaStatus>> askReplica, TimeProvider time)
{
    private static readonly string[] FirstGroups = [GroupNames.Members, GroupNames.Controller, NodeService.StoreGroup];
    private readonly HashSet<string> _asked = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (NodeDetails Details, long AheadMs)> _nodes = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, FailedCall> _silent = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<ReplicaStatus> _replicas = new();
    private readonly ConcurrentQueue<FailedCall> _failures = new();

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>How far another clock is ahead of this one, at least. It was read between the question and the answer.</summary>
    public static long AheadMs(long clock, long asked, long answered) => clock - Math.Clamp(clock, asked, Math.Max(asked, answered));

    /// <summary>Asks the nodes, and the members that their replicas name.</summary>
    /// <param name="self">The node that asks; null for a client, which compares clocks with the first node that answers.</param>
    /// <param name="expected">The nodes that must run. Their state is empty if it is unknown.</param>
    /// <param name="guessed">Further nodes to ask. They are listed only if they answer or are members of a group.</param>
    /// <param name="controller">The query to the shard controller. It must not fail.</param>
    public async Task<ClusterReports> CollectAsync(
        string? self, IReadOnlyList<NodeOverview> expected, IEnumerable<string> guessed, Task<ControllerReport> controller)
    {
        await AskNodesAsync(expected.Select(static node => node.Name).Concat(guessed)).ConfigureAwait(false);
        ControllerReport answer = await controller.ConfigureAwait(false);
        // The map also lists nodes that were removed.
        IEnumerable<string> registered = answer.Map?.Nodes.Select(static node => node.Name) ?? [];
        await AskNodesAsync(Members(answer.Map).Select(static member => member.Node).Concat(registered)).ConfigureAwait(false);
        ILookup<string, string> openGroups = OpenQuestions(answer.Map).ToLookup(static open => open.Node, static open => open.Group);
        await Task.WhenAll(openGroups.Select(groups => AskReplicasAsync(groups.Key, groups))).ConfigureAwait(false);

        string[] answering = [.. _nodes.Keys.Union(_replicas.Select(static replica => replica.Node)).Order(StringComparer.Ordinal)];
        IEnumerable<string> listed = expected.Select(static node => node.Name).Union(answering)
            .Union(Members(answer.Map).Select(static member => member.Node));
        string reference = self ?? Array.Find(answering, _nodes.ContainsKey) ?? "";
        long now = NowMs;
        return new ClusterReports
        {
            Node = reference,
            ClockMs = now + (self is null ? _nodes.GetValueOrDefault(reference).AheadMs : 0),
            Nodes = [.. listed.Select(node =>
                Describe(node, expected.FirstOrDefault(one => one.Name == node), answering.Contains(node), now))],
            Replicas = [.. _replicas],
            Controller = answer,
            Failures = [.. _failures, .. _silent.Values],
        };
    }

    private (string Group, string Node)[] Members(ShardMap? map) =>
    [
        .. from name in ClusterAssessment.GroupsOf(_replicas, map)
           from member in ClusterAssessment.MembersOf(name, _replicas.Where(replica => replica.Group == name), map)
           select (name, member.Node),
    ];

    // A node's report omits the groups of which it has no replica. Asked about such a group, it names its disk.
    // The first release has no reports of nodes, and answers only about single groups.
    private (string Group, string Node)[] OpenQuestions(ShardMap? map)
    {
        IEnumerable<(string Group, string Node)> absent = Members(map).Where(member => _nodes.ContainsKey(member.Node))
            .Except(_replicas.Select(static replica => (replica.Group, replica.Node)));
        string[] groups = [.. ClusterAssessment.GroupsOf(_replicas, map).Union(FirstGroups)];
        IEnumerable<(string, string)> unreported = _silent.Values.Where(static failure => failure.Error != FailedCall.NotInCluster)
            .SelectMany(failure => groups.Select(group => (group, failure.Node)));
        return [.. absent, .. unreported];
    }

    private Task AskNodesAsync(IEnumerable<string> nodes) => Task.WhenAll(nodes.Where(_asked.Add).Select(AskNodeAsync));

    // A node's clock is compared when its answer arrives, because the survey waits for silent nodes.
    private async Task AskNodeAsync(string node)
    {
        long asked = NowMs;
        try
        {
            NodeDetails details = await askNode(node).ConfigureAwait(false);
            _nodes[node] = (details, AheadMs(details.ClockMs, asked, NowMs));
            foreach (ReplicaStatus replica in details.Replicas) _replicas.Enqueue(replica);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _silent[node] = FailedCall.Of(node, null, e);
        }
    }

    // A node whose report was late may be overloaded, and all other nodes then survey it often. A question for each group would keep it
    // overloaded, so it gets only one until it has answered.
    private async Task AskReplicasAsync(string node, IEnumerable<string> groups)
    {
        if (_silent.GetValueOrDefault(node) is { Error: FailedCall.TooLate })
        {
            if (!await TryAskReplicaAsync(groups.First(), node).ConfigureAwait(false)) return;
            groups = groups.Skip(1);
        }

        await Task.WhenAll(groups.Select(group => TryAskReplicaAsync(group, node))).ConfigureAwait(false);
    }

    private async Task<bool> TryAskReplicaAsync(string group, string node)
    {
        try
        {
            _replicas.Enqueue(await askReplica(group, node).ConfigureAwait(false));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _failures.Enqueue(FailedCall.Of(node, group, e));
            return false;
        }
    }

    private NodeOverview Describe(string node, NodeOverview? known, bool answers, long now)
    {
        const string running = nameof(NodeState.Running);
        if (_nodes.TryGetValue(node, out (NodeDetails Details, long AheadMs) report))
            return new NodeOverview(node, running, known?.Address, null,
                report.Details with { Replicas = [], ClockMs = now + report.AheadMs });
        if (answers) return new NodeOverview(node, running, known?.Address, null, null);
        return known is { State: not ("" or running) }
            ? known
            : new NodeOverview(node, ReplicaOverview.Unreachable, known?.Address, _silent.GetValueOrDefault(node)?.Error, null);
    }
}

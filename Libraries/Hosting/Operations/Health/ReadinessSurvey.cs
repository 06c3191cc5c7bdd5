using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Collects the few reports that <see cref="Readiness"/> needs: the map, the local replicas, and one other replica of each group. A
/// probe of a working node sends one query to the controller and one call to each leader. It never waits for a follower that is down.
/// </summary>
internal sealed class ReadinessSurvey
{
    private readonly ConcurrentQueue<ReplicaStatus> _replicas = new();
    private readonly ConcurrentDictionary<(string Node, string Group), string> _errors = new();
    private readonly IServiceProvider _silo;
    private readonly NodeService? _node;
    private readonly CancellationToken _cancellation;

    private ReadinessSurvey(IServiceProvider silo, NodeService? node, CancellationToken cancellation) =>
        (_silo, _node, _cancellation) = (silo, node, cancellation);

    /// <summary>Checks a silo of any kind: with a node, without one, or with a separate store.</summary>
    /// <param name="silo">The silo's services.</param>
    /// <param name="judgesNode">Whether the silo's own node must work, too.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<Readiness> CheckAsync(IServiceProvider silo, bool judgesNode, CancellationToken cancellationToken)
    {
        if (silo.GetService<ClerkConnection>() is { } store)
            return await AskStoreAsync(store.Clerk, cancellationToken).ConfigureAwait(false);
        NodeHost? own = silo.GetService<NodeHost>();
        NodeService? node = own?.Service;
        if (own is { Opened.IsCompletedSuccessfully: false }) return await CheckStartingAsync(own).ConfigureAwait(false);
        ClusterReports reports = await new ReadinessSurvey(silo, node, cancellationToken).CollectAsync().ConfigureAwait(false);
        Readiness verdict = Readiness.Of(ClusterAssessment.Of(reports), judgesNode ? node?.Node : null)
            with { Failures = reports.Failures };
        // The node serves, so it stays in its load balancer.
        return node?.SecondStoreRisk is { } risk ? verdict with { Good = [.. verdict.Good, risk] } : verdict;
    }

    /// <summary>Checks a silo that has not joined the cluster, and names the step of its start.</summary>
    public static async Task<Readiness> CheckStartingAsync(NodeHost host)
    {
        Readiness verdict = await CheckStartingAsync(host.Service).ConfigureAwait(false);
        return verdict with { Bad = [.. verdict.Bad, host.Progress.Describe()] };
    }

    /// <summary>Checks a node whose silo has not joined the cluster. It is not ready; its replicas may tell why.</summary>
    /// <param name="node">The node; null if it is not open.</param>
    public static async Task<Readiness> CheckStartingAsync(NodeService? node)
    {
        if (node is null) return new Readiness([], [Readiness.NotStarted]);
        ReplicaStatus[] replicas = await Task.WhenAll(GroupsOf(node).Select(node.DescribeAsync)).ConfigureAwait(false);
        ClusterReports reports = new() { Node = node.Node, Nodes = [Describe(node, NodeState.Starting)], Replicas = replicas };
        return Readiness.Of(ClusterAssessment.Of(reports), node.Node);
    }

    /// <summary>Checks whether a store answers a read.</summary>
    public static async Task<Readiness> AskStoreAsync(IClerk store, CancellationToken cancellationToken)
    {
        try
        {
            await store.GetAsync("$members", cancellationToken).WaitAsync(NodeCalls.Timeout, cancellationToken).ConfigureAwait(false);
            return new Readiness(["the store answers"], []);
        }
        catch (Exception e) when (e is TimeoutException or ClerkException)
        {
            return new Readiness([], ["the store does not answer"]) { Failures = [FailedCall.Of("the store", null, e)] };
        }
    }

    private static IEnumerable<string> GroupsOf(NodeService? node) => node?.Raft?.Groups.Select(static group => group.Name) ?? [];

    private static NodeOverview Describe(NodeService node, NodeState state) =>
        new(node.Node, state.ToString(), null, null,
            new NodeDetails { Node = node.Node, Problem = node.Problem, Autopilot = node.DescribeAutopilot() });

    private async Task<ClusterReports> CollectAsync()
    {
        ControllerReport controller = await NodeCalls.AskControllerAsync(
            _silo, _node, (node, error) => Record(node, GroupNames.Controller, error), _cancellation).ConfigureAwait(false);
        Dictionary<string, IEnumerable<string>> groups = new(StringComparer.Ordinal);
        foreach (string group in GroupsOf(_node)) groups[group] = [];
        if (_node is not null)
        {
            // The map does not list these two groups, and a node with an empty disk has no replica that would name their members.
            string[] anywhere = [.. _node.ControllerNodes.Union(_silo.GetRequiredService<SiloLocator>().Nodes, StringComparer.Ordinal)];
            groups[GroupNames.Controller] = anywhere;
            if (_node.HasMembersGroup) groups[GroupNames.Members] = anywhere;
        }

        foreach (GroupPlace place in controller.Map?.Groups ?? [])
            groups[GroupNames.Of(place.Gid)] = place.Nodes.Select(static node => node.Name);
        await Task.WhenAll(groups.Select(group => AskGroupAsync(group.Key, group.Value))).ConfigureAwait(false);
        return new ClusterReports
        {
            Node = _node?.Node ?? "",
            Nodes = _node is null ? [] : [Describe(_node, NodeState.Running)],
            Replicas = [.. _replicas],
            Controller = controller,
            Failures = [.. _errors.Select(static error => new FailedCall(error.Key.Node, error.Key.Group, error.Value))],
        };
    }

    private async Task AskGroupAsync(string group, IEnumerable<string> nodes)
    {
        ReplicaStatus? own = _node is null ? null : await _node.DescribeAsync(group).ConfigureAwait(false);
        if (own is not null) _replicas.Enqueue(own);
        if (own is { IsLeader: true }) return;
        if (own is { Leader: { } leader, Condition: not (ReplicaCondition.Failed or ReplicaCondition.NotMember) })
        {
            // Only the leader knows how far this replica is behind.
            await AskAsync(group, leader).ConfigureAwait(false);
            return;
        }

        IEnumerable<string> members = own?.Members.Select(static member => member.Node) ?? [];
        foreach (string other in members.Union(nodes, StringComparer.Ordinal).Where(name => name != _node?.Node))
        {
            if (await AskAsync(group, other).ConfigureAwait(false) is not { } status) continue;
            if (status.Leader is not null && status.Condition is not (ReplicaCondition.Failed or ReplicaCondition.NotMember)) return;
            if (status.Members.Count > 0) _errors.TryAdd((other, group), CallFailure.Describe(status.Detail ?? "it knows no leader"));
        }
    }

    private async Task<ReplicaStatus?> AskAsync(string group, string node)
    {
        try
        {
            ReplicaStatus status = await NodeCalls.AskReplicaAsync(_silo, group, node, _cancellation).ConfigureAwait(false);
            _replicas.Enqueue(status);
            return status;
        }
        catch (Exception e) when (e is not OutOfMemoryException && !_cancellation.IsCancellationRequested)
        {
            _errors[(node, group)] = FailedCall.Of(node, group, e).Error;
            return null;
        }
    }

    private void Record(string node, string group, string? error)
    {
        if (error is null) _errors.TryRemove((node, group), out _);
        else _errors[(node, group)] = CallFailure.Describe(error);
    }
}

using System.Collections.Immutable;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>Judges the autopilot by the committed configurations and the truth about the machines, which no planner sees.</summary>
internal sealed class AutopilotChecker(ShardedCluster cluster, ShardedChecker groups, Machines machines, PlannerSettings settings,
    Marks marks)
{
    private readonly Dictionary<Checker, Membership> _committed = [];

    /// <summary>The newest plan.</summary>
    internal Plan? LastPlan { get; private set; }

    /// <summary>The time of the newest plan that had a step or waited for one.</summary>
    internal long BusyAtUs { get; private set; }

    /// <summary>The time of the newest plan.</summary>
    internal long PlannedAtUs { get; private set; }

    internal void Fail(string invariant, string what) => groups.Fail(invariant, what);

    /// <summary>Checks the configurations that were committed in the last event.</summary>
    internal void Look()
    {
        foreach (Checker group in groups.Living)
        {
            Membership now = group.Members;
            if (_committed.TryGetValue(group, out Membership? before) && ReferenceEquals(before, now)) continue;
            _committed[group] = now;
            if (before is not null) Check(group.Cluster.Group.Name, before, now);
        }
    }

    /// <summary>Checks a plan before its steps are taken.</summary>
    internal void Planned(Witness witness, ClusterView view, Plan plan)
    {
        (LastPlan, PlannedAtUs) = (plan, cluster.World.NowUs);
        if (plan.Steps.Count + plan.Waits.Count > 0) BusyAtUs = PlannedAtUs;
        witness.See(view, PlannedAtUs / 1000);
        ChangeMembers[] changes = [.. plan.Steps.OfType<ChangeMembers>()];
        if (changes.CountBy(static change => change.Group.Name).Any(static same => same.Value > 1))
            Fail("one change for each group", string.Join(' ', changes.Select(static change => change.Text)));
        foreach (ChangeMembers change in changes)
        {
            if (change.Remove is not { IsVoter: true } voter) continue;
            long absentMs = Math.Max(
                witness.AbsentMs.GetValueOrDefault(voter.Node), witness.MissedMs.GetValueOrDefault((change.Group.Name, voter.Id)));
            bool answers = view.Nodes.Any(node => node.Name == voter.Node && node.Health != NodeHealth.Silent);
            if (!answers && absentMs < settings.DeadMs)
                Fail("a node is dead only after its time", $"{voter.Node} was absent for {absentMs} ms: {change.Text}");
        }
    }

    /// <summary>Counts a step that has succeeded.</summary>
    internal void Done(Step step) => marks.Reached("autopilot: " + step switch
    {
        ChangeMembers { Add: not null } => "adds a learner",
        ChangeMembers { Remove: null, Promote.Count: 1 } => "promotes one learner",
        ChangeMembers { Remove: null } => "promotes several learners",
        ChangeMembers { Remove.IsVoter: false } => "removes a learner",
        ChangeMembers { Promote: [] } => "removes a voter",
        ChangeMembers { Promote: [var added], Remove: { } old } when added.Node == old.Node => "gives a vote back",
        ChangeMembers { Remove.IsActive: true } => "moves a voter",
        ChangeMembers => "replaces a dead voter",
        _ => step.GetType().Name,
    });

    /// <summary>Checks a node that is about to give up its files.</summary>
    internal void Clears(SimulatedNode node)
    {
        if (groups.Living.FirstOrDefault(group => group.Members.Voters.Any(voter => voter.NodeId == node.NodeId)) is { } needing)
            Fail("a node keeps its files while it has a vote", $"{node.Name} is cleared, and is a voter of {needing.Cluster.Group}");
    }

    /// <summary>The first part of full redundancy and balance that the cluster lacks, or null.</summary>
    internal string? Missing(Func<SimulatedNode, string> zoneOf)
    {
        SimulatedNode[] living = [.. machines.Living];
        int possible = Math.Min(settings.Voters, living.Length - ((living.Length + 1) % 2));
        int zones = living.Select(zoneOf).Distinct().Count();
        foreach (Checker group in groups.Living)
        {
            string name = group.Cluster.Group.Name;
            Member[] intact = [.. group.Members.Voters.Where(voter => !machines.IsGone(name, voter))];
            if (intact.Length < possible) return $"{name} has {possible} intact voters";
            if (living.Length >= 3 && intact.Length < group.Members.Voters.Length) return $"{name} has no lost voter";
            if (group.Members.All().Count(member => !machines.IsGone(name, member)) < Math.Min(2, living.Length))
                return $"{name} has a copy";
            if (possible > 1 && group.Members.Learners.Length > 0) return $"{name} has no learner";
            if (possible > 1 && intact.Select(voter => zoneOf(machines.Find(voter.Node))).Distinct().Count() < Math.Min(zones, possible))
                return $"{name} is in different zones";
        }

        Checker[] data = [.. groups.Living.Where(static group => group.Cluster.Group.Name != GroupNames.Controller)];
        foreach (SimulatedNode node in living)
        {
            if (machines.DamageOf(node) is not null) return $"{node.Name} is cleared";
            // Different zones may require the last node in every group, and the last two nodes must not share one.
            bool isExcused = zones > 1 && living.Length >= 5 && living.TakeLast(2).Contains(node);
            if (living.Length > settings.Voters && !isExcused
                && !data.Any(group => group.Members.Voters.Any(voter => voter.Node == node.Name)))
                return $"{node.Name} carries data";
            if (possible > 1 && data.Length >= 3 && data.All(group => group.Cluster.Leader == node))
                return $"{node.Name} leads fewer groups";
        }

        return living.Length >= 3 && machines.Dead.FirstOrDefault(node => cluster.Map!.Nodes.Any(one => one.Name == node.Name)) is { } dead
            ? $"the controller has forgotten {dead.Name}"
            : null;
    }

    private void Check(string group, Membership before, Membership now)
    {
        foreach (ImmutableArray<Member> half in now.IsJoint ? [now.Voters, now.Outgoing] : (ImmutableArray<Member>[])[now.Voters])
        {
            if (2 * half.Count(voter => !machines.IsGone(group, voter)) <= half.Length)
                Fail("no step costs a group its majority", $"{group} has the voters {NodesOf(half)} at {now.Index}");
        }

        if (now.Voters.Length >= before.Voters.Length) return;
        Member[] removed = [.. before.Voters.Except(now.Voters)];
        bool isRebuilt = removed is [var only]
            && (machines.IsDamaged(group, only) || machines.DamageOf(machines.Find(only.Node)) is not null);
        if (now.Voters.Length < (isRebuilt ? 2 : 3))
            Fail("a voter is added before one is removed", $"{group} goes from {NodesOf(before.Voters)} to {NodesOf(now.Voters)}");
    }

    private static string NodesOf(IEnumerable<Member> members) => string.Join(' ', members.Select(static member => member.Node));

    /// <summary>The time for which one planner has missed each node while it had a majority.</summary>
    internal sealed class Witness
    {
        private long? _seenAtMs;

        internal Dictionary<string, long> AbsentMs { get; } = [];

        /// <summary>The same for each member whose node was silent, and whose own leader did not hear it.</summary>
        internal Dictionary<(string Group, int Id), long> MissedMs { get; } = [];

        internal void Interrupt() => _seenAtMs = null;

        internal void See(ClusterView view, long nowMs)
        {
            foreach (NodeView node in view.Nodes)
            {
                bool isHeard = view.Groups.Any(group => group.Members.Any(member => member.Node == node.Name && member.IsActive));
                if (isHeard || node.Health is NodeHealth.Working) AbsentMs.Remove(node.Name);
                else if (!AbsentMs.TryAdd(node.Name, 0)) AbsentMs[node.Name] += nowMs - (_seenAtMs ?? nowMs);
            }

            foreach (GroupView group in view.Groups)
            {
                foreach (MemberView member in group.Members)
                {
                    (string, int) key = (group.Name, member.Id);
                    bool answers = view.Nodes.Any(node => node.Name == member.Node && node.Health != NodeHealth.Silent);
                    if (member.IsActive || answers) MissedMs.Remove(key);
                    else if (!MissedMs.TryAdd(key, 0)) MissedMs[key] += nowMs - (_seenAtMs ?? nowMs);
                }
            }

            _seenAtMs = nowMs;
        }
    }
}

namespace Quorleans.KeyValue.Autopilot;

/// <summary>
/// Makes the <see cref="Plan"/> for one view. Stops are granted first. Each group then gets at most one step: it is repaired, else it moves
/// for a stop, else it grows, else a leftover learner is used or removed.
/// Nodes depart, and the load is balanced, only when that is done.
/// </summary>
internal sealed partial class Round
{
    private readonly ClusterView _view;
    private readonly History _history;
    private readonly PlannerSettings _settings;
    private readonly Dictionary<string, NodeView> _nodes;
    private readonly Placement _placement;
    private readonly DiskBudget _disks;
    private readonly Dictionary<string, int> _loads;
    private readonly HashSet<string> _receiving;
    // Members of different groups can be equal.
    private readonly HashSet<MemberView> _missed = new(ReferenceEqualityComparer.Instance);
    private readonly List<Step> _steps = [];
    private readonly List<string> _waits = [], _warnings = [], _exposed = [];
    private string? _missingSpace;

    /// <summary>Prepares the round.</summary>
    /// <param name="view">The view.</param>
    /// <param name="history">The durations, which have observed this view.</param>
    /// <param name="settings">The target and the times.</param>
    public Round(ClusterView view, History history, PlannerSettings settings)
    {
        (_view, _history, _settings) = (view, history, settings);
        _nodes = view.Nodes.ToDictionary(static node => node.Name);
        _placement = new Placement(view.Nodes.Where(node => !IsDead(node.Name)).Select(node => history.LastSeen(node.Name)));
        _disks = new DiskBudget(view);
        _loads = DataGroups.SelectMany(VoterNodesOf).CountBy(static node => node).ToDictionary();
        _missed.UnionWith(view.Groups.SelectMany(one => one.Members.Where(member => history.MissedMs(one, member) >= settings.DeadMs)));
        _receiving = [.. from one in view.Groups
                         from learner in one.Learners
                         where !learner.IsCaughtUp && LossOf(learner) == Loss.None
                         select learner.Node];
    }

    /// <summary>The reasons why a member will not work again by itself, in the order of their repair.</summary>
    private enum Loss
    {
        None,
        EmptyDisk,
        Damaged,
        Dead,
    }

    private AutopilotRecord Record => _view.Record;

    /// <summary>Whether the view names every group with its members.</summary>
    private bool KnowsAllGroups => _view.Shards is not null && _view.Groups.All(static group => group.Leader is not null);

    /// <summary>Whether every node works, is dead, or is in a crash loop that may never end.</summary>
    private bool AreNodesSettled => _view.Nodes.All(node => IsDead(node.Name) || IsSteady(node) || _history.IsFlapping(node.Name));

    /// <summary>Makes the plan.</summary>
    public Plan Make()
    {
        PlanStops();
        if (_view.FoundersBeforeRecord is { } founders && !Record.Has(MarkKind.Adopted)) Adopt(founders);
        else PlanAll();
        return new Plan(_steps, _waits, _warnings) { Exposed = _exposed, HeldStops = _heldStops, MissingSpace = _missingSpace };
    }

    private void PlanAll()
    {
        // A node receives one copy at a time, so the groups that are nearest to losing their majority choose first.
        bool areGroupsDone = _waits.Count == 0;
        foreach (GroupView group in _view.Groups.OrderBy(SpareVotes))
        {
            int waits = _waits.Count;
            PlanGroup(group);
            areGroupsDone &= _waits.Count == waits || IsOnFlappingNode(group);
        }

        PlanNodes();
        WarnOfRisks();
        if (areGroupsDone && _steps.Count == 0) Balance();
    }

    private void PlanGroup(GroupView group)
    {
        if (group.Leader is null) _waits.Add($"{group.Name} has no leader.");
        else if (group.IsChanging) _waits.Add($"A change of the members of {group.Name} is in progress.");
        else if (SpareVotes(group) < 0) _waits.Add($"{group.Name} has no working majority.");
        else if (!RemoveLostLearner(group) && !Repair(group) && !Rebuild(group) && !MoveForStops(group)
            && !IsLeftToOperator(group) && !Grow(group))
            SettleLearners(group);
    }

    // A script's commands are separate changes. The state between two of them is not the one that the operator wants.
    private bool IsLeftToOperator(GroupView group)
    {
        if (_history.SinceManualMs >= _settings.CalmMs) return false;
        if (!Record.Marks.Any(mark => mark.Kind is MarkKind.Keep or MarkKind.Avoid && mark.Group == group.Name)) return false;
        return Wait($"{group.Name} was changed by hand. Balancing resumes in {Seconds(_settings.CalmMs - _history.SinceManualMs)}.");
    }

    private int SpareVotes(GroupView group) => group.Voters.Count(Works) - MajorityOf(group);

    private bool Works(MemberView member) => member.IsActive && LossOf(member) == Loss.None;

    private bool IsCurrent(MemberView member) => Works(member) && member.IsCaughtUp && !_granted.Contains(member.Node);

    private Loss LossOf(MemberView member)
    {
        NodeView node = _nodes[member.Node];
        if (member.IsActive && !member.IsDamaged && node.Health != NodeHealth.Damaged) return Loss.None;
        if (node.Health != NodeHealth.Silent && node.Disk != member.Disk) return Loss.EmptyDisk;
        if (member.IsDamaged || node.Health == NodeHealth.Damaged) return Loss.Damaged;
        // A node whose silo cannot join is not dead, because `members` hears it on the peer port. Its other replicas need the silo.
        return IsDead(member.Node) || _missed.Contains(member) ? Loss.Dead : Loss.None;
    }

    private bool IsDead(string node) => _nodes[node].Health switch
    {
        NodeHealth.Silent when Record.Has(MarkKind.Departed, node: node) && !_view.Groups.Any(group => group.IsOn(node)) => true,
        NodeHealth.Silent or NodeHealth.Failed => _history.DownMs(node) >= _settings.DeadMs,
        _ => false,
    };

    private bool IsSteady(NodeView node) => node.Health == NodeHealth.Working && !_history.IsSuspect(node.Name) && !IsLeaving(node.Name);

    private bool IsKept(GroupView group, string node) => Record.Has(MarkKind.Keep, group.Name, node) || Record.Has(MarkKind.Keep);

    /// <summary>Whether an operator has taken a replica from a node, and the node has not got it back.</summary>
    private bool IsAvoided(GroupView group, string node) => Record.Has(MarkKind.Avoid, group.Name, node) && !group.IsOn(node);

    private bool IsAvoided(string node) => _view.Groups.Any(group => IsAvoided(group, node));

    /// <summary>The nodes that may get a replica of a group. A drained node, which an operator has emptied, gets none.</summary>
    private IEnumerable<NodeView> CandidatesFor(GroupView group) => _view.Nodes.Where(node =>
        IsSteady(node) && node.HasRoom && !_history.IsShunned(node.Name) && !group.IsOn(node.Name) && !IsAvoided(group, node.Name)
        && _disks.Fits(node.Name, _disks.BytesOf(group), DiskBudget.Full)
        && (!IsAvoided(node.Name) || _view.Groups.Any(other => other.IsOn(node.Name))));

    /// <summary>The best node to join others in a group: by risk, space, and the number of its replicas. Null if there is none.</summary>
    private NodeView? Choose(GroupView group, IEnumerable<MemberView> others) => CandidatesFor(group)
        .OrderBy(node => _placement.RiskOf(others.Select(static member => member.Node).Append(node.Name)).Score)
        .ThenByDescending(node => _disks.Fits(node.Name, _disks.BytesOf(group), DiskBudget.Filling))
        .ThenBy(node => _view.Groups.Count(other => other.HoldsData == group.HoldsData && other.IsOn(node.Name)))
        .ThenBy(node => _placement.RankOf(node.Name)).FirstOrDefault();

    private bool AddLearner(GroupView group, NodeView node, string reason) => _receiving.Add(node.Name)
        ? Take(new ChangeMembers(group, $"Add a learner of {group.Name} on {node.Name}", reason) { Add = node })
        : Wait($"{group.Name} gets a learner on {node.Name} when that node has received another copy.");

    private bool RemoveLearner(GroupView group, MemberView learner, string reason) =>
        Take(new ChangeMembers(group, $"Remove the learner of {group.Name} on {learner.Node}", reason) { Remove = learner });

    /// <summary>Whether a learner may get a vote. If not, the plan says why.</summary>
    /// <param name="group">The group.</param>
    /// <param name="learner">The learner.</param>
    /// <param name="isUrgent">Whether the vote is missing for certain, so that an unproven voter is better than none.</param>
    private bool IsReady(GroupView group, MemberView learner, bool isUrgent = false)
    {
        bool isProven = _history.FollowingMs(group, learner) >= _settings.PromoteMs && IsSteady(_nodes[learner.Node]);
        if (IsCurrent(learner) && (isUrgent || isProven)) return true;
        _waits.Add($"The learner of {group.Name} on {learner.Node} {(IsCurrent(learner) ? "must stay caught up" : "catches up")}.");
        return false;
    }

    private bool Take(Step step)
    {
        // Each change of the record names the version that it replaces, so only one of a round could succeed.
        if (step is not ChangeRecord || !_steps.OfType<ChangeRecord>().Any()) _steps.Add(step);
        return true;
    }

    private bool Wait(string reason)
    {
        _waits.Add(reason);
        return true;
    }

    private static string Seconds(long ms) => $"{(ms + 999) / 1000} s";

    private static string NodesOf(IEnumerable<MemberView> members) => string.Join(", ", members.Select(static member => member.Node));
}

namespace Quorleans.KeyValue.Autopilot;

// Replaces members that will not work again. Each method returns whether the group has got its step, or waits for one.
internal sealed partial class Round
{
    // A group never loses a voter without a replacement unless this many current copies remain.
    private const int LeastAfterDamage = 2, LeastAfterDeath = 3;

    private bool RemoveLostLearner(GroupView group)
    {
        foreach (MemberView learner in group.Learners)
        {
            Loss loss = LossOf(learner);
            // A replica that fails again at once would otherwise be copied without a pause.
            if (loss == Loss.Damaged && learner.IsDamaged && _settings.CalmMs - _history.StalledMs(group, learner) is > 0 and long leftMs)
            {
                Wait($"The damaged learner of {group.Name} on {learner.Node} is removed in {Seconds(leftMs)}.");
                continue;
            }

            if (loss != Loss.None) return RemoveLearner(group, learner, Explain(learner));
            if (_history.StalledMs(group, learner) >= _settings.DeadMs && _nodes[learner.Node].Health == NodeHealth.Working)
                return RemoveLearner(group, learner, $"it has made no progress for {Seconds(_settings.DeadMs)}");
        }

        return false;
    }

    private bool Repair(GroupView group)
    {
        foreach (MemberView voter in group.Voters.Where(voter => LossOf(voter) != Loss.None).OrderBy(LossOf))
            if (LossOf(voter) == Loss.Damaged ? RemoveDamaged(group, voter) : Replace(group, voter)) return true;
        return false;
    }

    // The new member catches up first, and one joint change swaps the two. Until then the old one may still return.
    private bool Replace(GroupView group, MemberView voter)
    {
        NodeView home = _nodes[voter.Node];
        bool isEmpty = LossOf(voter) == Loss.EmptyDisk;
        bool staysHome = isEmpty && home.Health == NodeHealth.Working && !_history.IsShunned(home.Name);
        MemberView[] others = [.. group.Voters.Where(other => other != voter)];
        MemberView? learner = staysHome
            ? group.Learners.FirstOrDefault(one => one.Disk == home.Disk)
            : FreeLearners(group).OrderByDescending(IsCurrent).FirstOrDefault();
        if (learner is not null) return !IsReady(group, learner, isUrgent: isEmpty) || Swap(group, voter, learner, Explain(voter));
        if ((staysHome ? home : Choose(group, others)) is { } target) return AddLearner(group, target, Explain(voter));
        if (!isEmpty && others.Count(IsCurrent) >= LeastAfterDeath && KeepsMajority(others))
            return RemoveVoter(group, voter, $"{Explain(voter)}, and no node can take its place");
        _warnings.Add($"{group.Name} keeps its lost voter on {voter.Node}, because no node can take its place. Start it, or add a node.");
        return false;
    }

    // A disk can be only one member of a group, so here the removal comes first. The mark makes any later planner complete the repair.
    private bool RemoveDamaged(GroupView group, MemberView voter)
    {
        MemberView[] others = [.. group.Voters.Where(other => other != voter)];
        if (others.Count(IsCurrent) < LeastAfterDamage || !KeepsMajority(others))
            return Wait($"The damaged replica of {group.Name} on {voter.Node} is rebuilt when enough others are current.");
        if (Record.Has(MarkKind.Rebuild, group.Name, voter.Node)) return RemoveVoter(group, voter, Explain(voter));
        return Take(new ChangeRecord(
            [new Mark(MarkKind.Rebuild, group.Name, voter.Node)], [], $"Begin to rebuild {group.Name} on {voter.Node}", Explain(voter)));
    }

    private bool Rebuild(GroupView group)
    {
        const string reason = "its damaged replica there was removed";
        foreach (NodeView node in _view.Nodes.Where(node => IsRebuilding(group, node.Name)))
        {
            MemberView? member = group.Members.FirstOrDefault(one => one.Node == node.Name);
            if (member is { IsVoter: true }) continue;
            if (member is not null) return !IsReady(group, member, isUrgent: true) || Promote(group, [member], reason);
            return node.Health == NodeHealth.Working
                ? AddLearner(group, node, reason)
                : Wait($"{group.Name} gets a new replica on {node.Name} when that node works again.");
        }

        return false;
    }

    /// <summary>Whether a node is owed a replica, and is expected to take it. Otherwise the group grows on another node.</summary>
    private bool IsRebuilding(GroupView group, string node) =>
        Record.Has(MarkKind.Rebuild, group.Name, node) && !_history.IsShunned(node)
        && _history.DownMs(node) < (_nodes[node].Health == NodeHealth.Damaged ? _settings.DeadMs : _settings.SuspectMs)
        && (group.IsOn(node) || _history.SilentMs(node) < _settings.DeadMs);

    /// <summary>The learners that may take any vote: they are neither lost nor meant for the vote of their own node.</summary>
    private IEnumerable<MemberView> FreeLearners(GroupView group) => group.Learners.Where(learner =>
        LossOf(learner) == Loss.None && _history.DownMs(learner.Node) < _settings.SuspectMs && !IsRebuilding(group, learner.Node)
        && _history.SilentMs(learner.Node) < _settings.DeadMs && group.Voters.All(voter => voter.Node != learner.Node));

    private bool KeepsMajority(MemberView[] voters) => 2 * voters.Count(IsCurrent) > voters.Length;

    private bool Swap(GroupView group, MemberView voter, MemberView learner, string reason)
    {
        if (!KeepsMajority([.. group.Voters.Where(other => other != voter), learner]))
            return Wait($"{learner.Node} gets a vote in {group.Name} when the other voters are current.");
        string action = voter.Node == learner.Node
            ? $"Give {learner.Node} its vote in {group.Name} back"
            : $"Give {learner.Node} the vote of {voter.Node} in {group.Name}";
        return Take(new ChangeMembers(group, action, reason) { Promote = [learner], Remove = voter });
    }

    private bool Promote(GroupView group, MemberView[] learners, string reason) =>
        Take(new ChangeMembers(group, $"Give {NodesOf(learners)} a vote in {group.Name}", reason) { Promote = learners });

    private bool RemoveVoter(GroupView group, MemberView voter, string reason) =>
        Take(new ChangeMembers(group, $"Remove the voter of {group.Name} on {voter.Node}", reason) { Remove = voter });

    private string Explain(MemberView member) => LossOf(member) switch
    {
        Loss.EmptyDisk => $"{member.Node} has a new disk",
        Loss.Damaged => $"the replica on {member.Node} is damaged",
        _ => $"{member.Node} has been down for {Seconds(_settings.DeadMs)}",
    };
}

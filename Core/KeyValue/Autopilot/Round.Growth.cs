namespace Quorleans.KeyValue.Autopilot;

// Grows groups to their number of voters. A working voter is never removed without a replacement, so no group shrinks by itself.
internal sealed partial class Round
{
    private bool Grow(GroupView group)
    {
        MemberView[] voters = [.. group.Voters];
        if (voters.Length >= _settings.Voters || !voters.All(Works)) return false;
        string[] avoided = [.. _nodes.Keys.Where(node => IsAvoided(group, node) && !IsDead(node))];
        if (avoided.Length > 0 && voters.Length + avoided.Length >= _settings.Voters)
        {
            _warnings.Add(
                $"{group.Name} stays on {NodesOf(voters)}, because an operator has removed it from {string.Join(", ", avoided)}.");
            return false;
        }

        MemberView[] learners = [.. FreeLearners(group).OrderByDescending(IsCurrent)];
        int reach = Math.Min(_settings.Voters, voters.Length + learners.Length + CandidatesFor(group).Count());
        // An even number of voters needs a larger majority and tolerates no more failures. So learners get their votes in pairs.
        int lacking = Math.Max(0, reach - ((reach + 1) % 2) - voters.Length);
        string reason = $"it has {voters.Length} of {_settings.Voters} voters";
        // With two nodes, the second one keeps a copy from which `recover` can continue.
        int wanted = voters.Length == 1 ? Math.Max(1, lacking) : lacking;
        if (learners.Length < wanted) return Choose(group, [.. voters, .. learners]) is { } node && AddLearner(group, node, reason);
        if (lacking == 0) return voters.Length == 1;
        return learners[..lacking].Count(learner => IsReady(group, learner)) < lacking || Promote(group, learners[..lacking], reason);
    }

    // A learner in a complete group belongs to a move for balance, or to a repair that became needless.
    private void SettleLearners(GroupView group)
    {
        if (group.Learners.FirstOrDefault(one => !IsKept(group, one.Node)) is not { } learner) return;
        if (!AreNodesSettled || !group.Voters.All(Works))
            Wait($"The learner of {group.Name} on {learner.Node} stays until all nodes are steady.");
        else if (FindMove(group, learner.Node) is not { } move)
            RemoveLearner(group, learner, "the group does not need it");
        else if (IsReady(group, learner))
            Complete(move, learner);
    }

    private void Complete(Move move, MemberView learner)
    {
        GroupView group = move.Group;
        // A transfer interrupts writes more briefly than the removal of the leader.
        if (group.Leader == move.From.Node && group.Voters.FirstOrDefault(voter => voter != move.From && IsCurrent(voter)) is { } heir)
            Take(new MoveLeader(group, heir.Node, $"its replica moves to {learner.Node}"));
        else
            Swap(group, move.From, learner, move.Reason);
    }
}

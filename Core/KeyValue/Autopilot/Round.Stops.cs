namespace Quorleans.KeyValue.Autopilot;

// Answers requests to stop. A grant is a change of the record, which names the version that it replaces. So of two planners that would
// each let another voter go, only one succeeds.
internal sealed partial class Round
{
    private readonly List<Mark> _requests = [];
    private readonly HashSet<string> _granted = [];
    private readonly List<string> _heldStops = [];

    private void PlanStops()
    {
        Mark[] marks = [.. Record.Marks.Where(static mark => mark.IsAboutStop)], ended = Array.FindAll(marks, HasEnded);
        _requests.AddRange(marks.Except(ended).Where(static mark => mark.Kind == MarkKind.StopRequested));
        _granted.UnionWith(marks.Except(ended).Except(_requests).Select(static mark => mark.Node));

        bool allLeave = _view.Nodes.All(node => IsLeaving(node.Name) || IsAbsent(node.Name));
        List<Mark> grants = [];
        foreach (Mark request in _requests)
        {
            if (!allLeave && !MayStop(request)) continue;
            _granted.Add(request.Node);
            grants.Add(request with { Kind = MarkKind.StopGranted });
        }

        _requests.RemoveAll(request => _granted.Contains(request.Node));
        if (grants.Count > 0)
            Take(new ChangeRecord(grants, ended, $"Let {Of(grants)} stop", allLeave ? "all nodes stop" : "every group keeps its majority"));
        else if (ended.Length > 0)
            Take(new ChangeRecord([], ended, $"Forget the stop of {Of(ended)}", "the process that asked for it is gone"));

        static string Of(IEnumerable<Mark> some) => string.Join(", ", some.Select(static mark => mark.Node));
    }

    // A process that was only cut off repeats its request.
    private bool HasEnded(Mark mark) => _nodes.GetValueOrDefault(mark.Node) switch
    {
        null => true,
        { Health: not NodeHealth.Silent } node => node.StopRequest != mark.Group,
        _ => mark.Kind == MarkKind.StopGranted ? IsDead(mark.Node) : IsAbsent(mark.Node),
    };

    private bool IsAbsent(string node) => IsDead(node) || _history.DownMs(node) >= PlannerSettings.AbsentMs;

    private bool IsLeaving(string node) => _granted.Contains(node) || _requests.Exists(request => request.Node == node);

    private bool IsDue(Mark request) => _history.WaitingMs(request) >= PlannerSettings.GatherMs;

    private bool MayStop(Mark request)
    {
        if (!IsDue(request)) return !Wait($"{request.Node} asks to stop, and other nodes may follow.");
        string? obstacle = KnowsAllGroups
            ? _view.Groups.Select(group => FindObstacle(group, request.Node)).FirstOrDefault(static text => text is not null)
            : "a group has no leader";
        if (obstacle is null) return true;
        string machine = _history.LastSeen(request.Node).Machine;
        _heldStops.Add($"{request.Node}{(machine.Length > 0 ? $" on {machine}" : "")} waits to stop, because {obstacle}.");
        return !Wait(_heldStops[^1]);
    }

    private string? FindObstacle(GroupView group, string node)
    {
        if (group.Members.FirstOrDefault(member => member.Node == node && LossOf(member) == Loss.None) is not { } own) return null;
        if (group.IsChanging) return $"the members of {group.Name} are changing";
        if (!own.IsVoter && !group.Members.Any(member => _granted.Contains(member.Node))) return null;

        // If a group already refuses writes, its full nodes count, because each may need a restart to get a larger disk.
        bool takesWrites = group.Voters.Count(voter => Works(voter) && !voter.IsFull) >= MajorityOf(group);
        MemberView[] unfit = [.. group.Voters.Where(voter => voter != own && (!IsCurrent(voter) || (takesWrites && voter.IsFull)
            || _nodes[voter.Node] is not { Health: NodeHealth.Working, IsStarting: false }))];

        // A step of an earlier round may still give a stopping learner the vote of a staying node. So that learner costs a vote, too.
        MemberView[] learners = [.. group.Learners.Where(learner => learner.IsActive && _granted.Contains(learner.Node))];
        return group.Voters.Count() - unfit.Length - learners.Length - 1 >= MajorityOf(group)
            ? null
            : $"{group.Name} has no majority without {NodesOf([own, .. unfit, .. learners])}";
    }

    private bool MoveForStops(GroupView group)
    {
        string[] waiting = [.. _requests.Where(IsDue).Select(static request => request.Node)];
        if (MoveVote(group, waiting)) return true;
        return group.Learners.FirstOrDefault(one => waiting.Contains(one.Node) && FindObstacle(group, one.Node) is not null) is { } held
            && RemoveLearner(group, held, $"{held.Node} waits to stop");
    }

    // A stopped node may never return, as after a scale-down. So a group whose staying voters are no majority gets others.
    private bool MoveVote(GroupView group, string[] waiting)
    {
        MemberView[] blocked = [.. group.Voters.Where(voter => waiting.Contains(voter.Node))];
        MemberView[] staying = [.. group.Voters.Where(voter => !IsLeaving(voter.Node) && !IsAbsent(voter.Node))];
        if (blocked.Length == 0 || staying.Length >= MajorityOf(group)) return false;

        // After a restore, a group has one voter and is about to get three. Passing that vote on would drop a copy, and delay the growth.
        if (group.Voters.Count() < 3 && Math.Min(_settings.Voters, _view.Nodes.Count(node => !IsDead(node.Name))) >= 3) return false;
        MemberView replaced = group.Voters.Except(staying).OrderByDescending(voter => IsAbsent(voter.Node)).ThenBy(IsCurrent)
            .ThenBy(voter => voter.Node == group.Leader).First();

        // n5 is gone, g1 is on n1, n2, n5, and g2 on n1, n3, n5. If n2 and n3 both restart, no staying node is spare, and each would wait
        // for good. So a waiting node may take the vote of an absent one. They then go one after the other.
        string[] lastResort = IsAbsent(replaced.Node) ? waiting : [];
        string reason = $"it would have no majority after the stop of {NodesOf(blocked)}";
        IEnumerable<MemberView> learners = FreeLearners(group).Where(one => !IsLeaving(one.Node) || lastResort.Contains(one.Node));
        if (learners.OrderBy(one => IsLeaving(one.Node)).ThenByDescending(IsCurrent).FirstOrDefault() is { } learner)
            return !IsReady(group, learner, isUrgent: true) || Swap(group, replaced, learner, reason);
        NodeView? target = Choose(group, staying) ?? lastResort.Select(node => _nodes[node]).FirstOrDefault(node =>
            node is { Health: NodeHealth.Working, HasRoom: true } && !group.IsOn(node.Name) && !IsAvoided(node.Name));
        return target is not null && AddLearner(group, target, reason);
    }

    private static int MajorityOf(GroupView group) => (group.Voters.Count() / 2) + 1;
}

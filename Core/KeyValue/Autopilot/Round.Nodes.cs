namespace Quorleans.KeyValue.Autopilot;

// Steps for whole nodes, and the upkeep of the record. All of them rely on knowing every group's members.
internal sealed partial class Round
{
    private void PlanNodes()
    {
        foreach (NodeView node in _view.Nodes.Where(node => node.Health is NodeHealth.Silent or NodeHealth.Failed && !IsDead(node.Name)))
        {
            if (_history.DownMs(node.Name) is > 0 and long downMs)
                Wait($"{node.Name} is down. It counts as dead in {Seconds(_settings.DeadMs - downMs)}.");
        }

        foreach (NodeView node in _view.Nodes.Where(static node => node.Health == NodeHealth.Working))
        {
            if (_history.IsSuspect(node.Name)) Wait($"{node.Name} gets nothing new for a while, because it was silent.");
            else if (_history.IsShunned(node.Name)) Wait($"{node.Name} gets nothing new for a while, because a learner has failed there.");
        }

        if (!KnowsAllGroups) return;
        foreach (NodeView node in _view.Nodes.Where(node => !_view.Groups.Any(group => group.IsChanging || group.IsOn(node.Name))))
        {
            if (node.Health == NodeHealth.Damaged) Take(new ClearNode(node));
            else if (node.Health == NodeHealth.Silent && (IsDead(node.Name) || HasLeftOnPurpose(node.Name))) Depart(node.Name);
        }

        Mark[] obsolete = [.. Record.Marks.Where(IsObsolete)];
        if (obsolete.Length == 0) return;
        string marks = string.Join("; ", obsolete.Select(static mark => $"{mark.Kind} {mark.Group} {mark.Node}".Replace(" *", "")));
        Take(new ChangeRecord([], obsolete, $"Drop the marks {marks}", "they do not apply any more"));
    }

    // The time until dead protects replicas from a needless move, and a drained node or an empty one with a granted stop has no replicas.
    // A further departure could remove the oldest departed node for good, so at that limit, the usual time applies.
    private bool HasLeftOnPurpose(string node) =>
        (IsAvoided(node) || _granted.Contains(node)) && IsAbsent(node) && Record.Departed.Count() < PlannerSettings.MostDeparted;

    private void Depart(string node)
    {
        if (!Record.Has(MarkKind.Departed, node: node))
        {
            Take(new ChangeRecord([new Mark(MarkKind.Departed, Node: node)], [], $"Stop waiting for {node}",
                IsDead(node) ? "it is dead and hosts nothing" : "it has left on purpose and hosts nothing"));
        }
        else if (_view.Shards!.Nodes.Any(known => known.Node == node))
        {
            Take(new UnregisterNode(node));
        }
        else if (!_nodes[node].IsFounder && Record.Departed.SkipLast(PlannerSettings.MostDeparted).Contains(node))
        {
            Take(new RetireName(node));
        }
    }

    private bool IsObsolete(Mark mark)
    {
        if (mark.Node == Mark.All || mark.IsAboutStop) return false;
        if (!_nodes.TryGetValue(mark.Node, out NodeView? node)) return true;
        if (mark.Kind == MarkKind.Departed) return node.Health != NodeHealth.Silent;
        // An operator's mark is written before the change, so the group or its member may not exist yet.
        bool isPending = _history.SinceManualMs < _settings.CalmMs;
        if (_view.Groups.FirstOrDefault(one => one.Name == mark.Group) is not { } group) return !isPending;
        MemberView? voter = group.Voters.FirstOrDefault(one => one.Node == mark.Node);
        return mark.Kind switch
        {
            MarkKind.Rebuild => !group.IsChanging && (voter is null ? !IsRebuilding(group, mark.Node) : Works(voter)),
            MarkKind.Keep or MarkKind.Lead => !isPending && !group.IsOn(mark.Node) && !IsRebuilding(group, mark.Node),
            _ => false,
        };
    }

    // Before the record existed, only operators moved replicas away from the first nodes, or created groups.
    private void Adopt(IReadOnlyList<string> founders)
    {
        if (!KnowsAllGroups)
        {
            Wait("The autopilot begins when every group has a leader.");
            return;
        }

        List<Mark> marks = [new Mark(MarkKind.Adopted)];
        if (_view.Groups.Any(static group => group.Gid > 1)) marks.Add(new Mark(MarkKind.Shards));
        foreach (GroupView group in _view.Groups)
        {
            marks.AddRange(group.Members.Where(member => group.Gid > 1 || !founders.Contains(member.Node))
                .Select(member => new Mark(MarkKind.Keep, group.Name, member.Node)));
        }

        Take(new ChangeRecord(marks, [], "Record the earlier manual placements", "the autopilot must not undo them"));
    }
}

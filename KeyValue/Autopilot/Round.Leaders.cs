namespace Quorleans.KeyValue.Autopilot;

// Groups with data cause the load, so their leaders are spread. Every node that leads any group sends pulses to the others, so the idle
// groups share a leader.
internal sealed partial class Round
{
    /// <summary>The leader of the planner's own group. It stays, because its move would begin all durations again.</summary>
    private string? HomeNode => _view.Groups.FirstOrDefault(group => group.Name == _view.HomeGroup)?.Leader;

    private MoveLeader? PlanLeader() => SpreadDataLeaders() ?? GatherIdleLeaders();

    // The home node also writes the archive. If the groups do not divide evenly, it therefore gets the smaller share.
    private MoveLeader? SpreadDataLeaders() =>
        (from one in _view.Groups
         where one.HoldsData
         from node in PossibleLeadersOf(one)
         let here = DataLeadersOn(one.Leader!)
         let there = DataLeadersOn(node)
         let leastDifference = one.Leader == HomeNode ? 1 : LeastDifference
         where here - there >= leastDifference
         orderby here - there descending, node == HomeNode
         select new MoveLeader(one, node, DescribeLeaders(one.Leader!, node))).FirstOrDefault();

    private MoveLeader? GatherIdleLeaders()
    {
        if (HomeNode is not { } home) return null;
        GroupView? next = _view.Groups
            .Where(group => group.Leader != home && DataLeadersOn(group.Leader!) == 0)
            .FirstOrDefault(group => PossibleLeadersOf(group).Contains(home));
        return next is null ? null : new MoveLeader(next, home, $"{home} leads {_view.HomeGroup}, and fewer leading nodes use less CPU");
    }

    private string DescribeLeaders(string from, string to)
    {
        int here = DataLeadersOn(from);
        int there = DataLeadersOn(to);
        return here - there >= LeastDifference
            ? $"{from} leads {here} groups with data and {to} leads {there}"
            : $"{from} also leads {_view.HomeGroup}, and {to} leads fewer groups with data";
    }

    private IEnumerable<string> PossibleLeadersOf(GroupView group)
    {
        bool isManual = Record.Has(MarkKind.Lead, group.Name, group.Leader!) || Record.Has(MarkKind.Keep);
        if (isManual) return [];
        return from voter in @group.Voters
               where IsCurrent(voter) && _nodes[voter.Node] is { HasRoom: true, HasSlowDisk: false }
               select voter.Node;
    }

    private int DataLeadersOn(string node) => _view.Groups.Count(group => group.HoldsData && group.Leader == node);
}

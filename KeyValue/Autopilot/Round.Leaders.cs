namespace Quorleans.KeyValue.Autopilot;

// Groups with data cause the load, so their leaders are spread. Every node that leads any group sends pulses to the others, so no node
// should lead only groups without data.
internal sealed partial class Round
{
    private MoveLeader? PlanLeader() => SpreadDataLeaders() ?? GatherLeaders();

    private MoveLeader? SpreadDataLeaders() =>
        (from one in _view.Groups
         where one.HoldsData
         from node in PossibleLeadersOf(one)
         let here = DataLeadersOn(one.Leader!)
         let there = DataLeadersOn(node)
         where here - there >= LeastDifference
         orderby here - there descending
         select new MoveLeader(one, node, $"{one.Leader} leads {here} groups with data and {node} leads {there}")).FirstOrDefault();

    // A move of the planner's own group would begin all durations again, and interrupt the archive. The others therefore come to its node.
    private MoveLeader? GatherLeaders()
    {
        string? home = _view.Groups.FirstOrDefault(group => group.Name == _view.HomeGroup)?.Leader;
        if (home is null) return null;

        GroupView? next = _view.Groups
            .Where(group => group.Leader != home && PossibleLeadersOf(group).Contains(home))
            .FirstOrDefault(SavesPulses);
        return next is null ? null : new MoveLeader(next, home, $"{home} leads {_view.HomeGroup}, and fewer leading nodes use less CPU");

        bool SavesPulses(GroupView group) => DataLeadersOn(group.HoldsData ? home : group.Leader!) == 0;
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

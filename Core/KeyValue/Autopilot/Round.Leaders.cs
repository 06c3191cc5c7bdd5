namespace Quorleans.KeyValue.Autopilot;

// Groups with data cause the load, so their leaders are spread over the leading nodes. Every node that leads any group sends pulses to
// the others, so the idle groups share a leader.
internal sealed partial class Round
{
    /// <summary>The leader of the planner's own group. It stays, because its move would begin all durations again.</summary>
    private string? HomeNode => _view.Groups.FirstOrDefault(group => group.Name == _view.HomeGroup)?.Leader;

    /// <summary>The nodes that shall lead groups with data.</summary>
    private HashSet<string> LeadingNodes => field ??= ChooseLeadingNodes();

    private MoveLeader? PlanLeader() => GatherDataLeaders() ?? SpreadDataLeaders() ?? RelieveHome() ?? GatherIdleLeaders();

    // Each process divides its operations among all leading nodes, and the cost follows the number of calls. So as few nodes lead as
    // the replicas allow, unless grains run beside the leaders (decision 0069). Groups that an operator has made are spread over all.
    private HashSet<string> ChooseLeadingNodes()
    {
        bool allLead = _view.GrainsFollowLeaders || _view.GrainsFollowShards || Record.Has(MarkKind.Shards);
        if (allLead || _loads.Count <= _settings.Voters) return [.. _nodes.Keys];

        // A replica that trails for a moment must not change the choice.
        List<string[]> unled = [.. DataGroups.Select(group => Array.FindAll(VoterNodesOf(group), CanLead))];
        HashSet<string> chosen = [];
        while (unled.SelectMany(static nodes => nodes).CountBy(static node => node).ToArray() is [_, ..] candidates)
        {
            string next = candidates.MinBy(node => (-node.Value, node.Key == HomeNode, _placement.RankOf(node.Key))).Key;
            chosen.Add(next);
            unled.RemoveAll(nodes => nodes.Contains(next));
        }

        // A zone with a single node puts that node into every group. It must not lead them all.
        int least = (_loads.Count + _settings.Voters - 1) / _settings.Voters;
        IEnumerable<string> further = _loads.Keys.Except(chosen).Where(CanLead).OrderByDescending(LoadOf).ThenBy(_placement.RankOf);
        return [.. chosen, .. further.Take(least - chosen.Count)];
    }

    private MoveLeader? GatherDataLeaders() =>
        (from node in _nodes.Keys.Except(LeadingNodes)
         from one in HeirsOf(node)
         select new MoveLeader(one.Group, one.Heir, "fewer leading nodes get larger batches")).FirstOrDefault();

    private MoveLeader? SpreadDataLeaders() =>
        _nodes.Keys.OrderByDescending(DataLeadersOn).Select(FindChain).FirstOrDefault(static move => move is not null);

    // A busy node may share no group with an idle one. Leaders then move along the shortest chain of groups between the two. Its last move
    // comes first, so no node becomes busier than the first one, and the next round finds a shorter chain.
    private MoveLeader? FindChain(string busy)
    {
        int here = DataLeadersOn(busy);
        if (here < LeastDifference) return null;
        HashSet<string> reached = [busy];
        for (Queue<string> next = new(reached); next.TryDequeue(out string? node);)
        {
            foreach ((GroupView group, string heir) in HeirsOf(node).Where(one => reached.Add(one.Heir)))
            {
                int there = DataLeadersOn(heir);
                if (here - there >= LeastDifference)
                    return new MoveLeader(group, heir, $"{busy} leads {here} groups with data and {heir} leads {there}");
                next.Enqueue(heir);
            }
        }

        return null;
    }

    // The home node also writes the archive. If the groups do not divide evenly, it therefore gets the smaller share.
    private MoveLeader? RelieveHome() =>
        (from one in HeirsOf(HomeNode)
         where DataLeadersOn(one.Heir) < DataLeadersOn(HomeNode!)
         let reason = $"{HomeNode} also leads {_view.HomeGroup}, and {one.Heir} leads fewer groups with data"
         select new MoveLeader(one.Group, one.Heir, reason)).FirstOrDefault();

    private IEnumerable<(GroupView Group, string Heir)> HeirsOf(string? leader) =>
        from one in DataGroups
        where one.Leader == leader
        from node in PossibleLeadersOf(one)
        where LeadingNodes.Contains(node)
        orderby DataLeadersOn(node), node == HomeNode
        select (one, node);

    private MoveLeader? GatherIdleLeaders()
    {
        if (HomeNode is not { } home) return null;
        GroupView? next = _view.Groups
            .Where(group => group.Leader != home && DataLeadersOn(group.Leader!) == 0)
            .FirstOrDefault(group => PossibleLeadersOf(group).Contains(home));
        return next is null ? null : new MoveLeader(next, home, $"{home} leads {_view.HomeGroup}, and fewer leading nodes use less CPU");
    }

    private IEnumerable<string> PossibleLeadersOf(GroupView group)
    {
        bool isManual = Record.Has(MarkKind.Lead, group.Name, group.Leader!) || Record.Has(MarkKind.Keep);
        if (isManual) return [];
        return group.Voters.Where(IsCurrent).Select(static voter => voter.Node).Where(node => CanLead(node) && !WouldSlow(group, node));
    }

    // A starved leader slows its whole group. Among starved nodes leaders still move, because their own load may be the cause.
    private bool WouldSlow(GroupView group, string heir) => _nodes[heir].IsStarved && !_nodes[group.Leader!].IsStarved;

    private bool CanLead(string node) => _nodes[node] is { HasRoom: true, HasSlowDisk: false } && !_history.IsFlapping(node);

    private int DataLeadersOn(string node) => _view.Groups.Count(group => group.HoldsData && group.Leader == node);
}

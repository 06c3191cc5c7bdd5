namespace Quorleans.KeyValue.Autopilot;

// Creates groups, and moves single shards between them. Both end when an operator has placed shards.
internal sealed partial class Round
{
    // The hand-off copies this many shards at a time between two groups.
    private const int ShardsInFlight = 2;

    private IEnumerable<GroupView> DataGroups => _view.Groups.Where(static group => group.HoldsData);

    // With as many groups as nodes, each node holds a like share of the data. About a third of the nodes lead these groups, or all nodes
    // if grains run beside their leaders (ChooseLeadingNodes). Several groups on the same nodes are slower than one, so a cluster without
    // spare nodes keeps its single group, unless that would put all grains on one silo.
    private IEnumerable<Step> PlanGroups()
    {
        if (_view.Shards is not { } shards || Record.Has(MarkKind.Shards)) return [];
        NodeView[] nodes = [.. _view.Nodes.Where(node => TakesShards(node) && shards.Nodes.Contains((node.Name, node.Disk)))];
        if (nodes.Length < _settings.Voters + (_view.GrainsFollowLeaders ? 0 : 1) || !nodes.Any(TakesLoad)) return [];
        int wanted = Math.Min(nodes.Length, shards.Count / PlannerSettings.LeastShardsPerGroup);
        for (int lacking = wanted - DataGroups.Count(); lacking > 0; lacking--)
        {
            CreateGroups step = PlaceGroups(nodes, lacking);
            if (HasRoomFor(step, shards)) return [step];
        }

        return [];
    }

    // With fewer than three new nodes, each new group must include a nearly full node. That node only receives shards that it already
    // stores, and gives up others.
    private bool TakesShards(NodeView node) => TakesLoad(node)
        || (TakesLoad(node with { HasRoom = true }) && _disks.MissingOn(node.Name) > 0
            && !_view.Groups.SelectMany(static group => group.Members).Any(member => member.Node == node.Name && member.IsFull));

    private CreateGroups PlaceGroups(NodeView[] nodes, int count)
    {
        int firstGid = Math.Max(PlannerSettings.FirstGid, _view.Groups.Max(static group => group.Gid) + 1);
        long share = _disks.TotalBytes / (DataGroups.Count() + count);
        Dictionary<string, int> load = nodes.ToDictionary(static node => node.Name, node => LoadOf(node.Name));
        List<(int, IReadOnlyList<string>)> groups = [];
        while (groups.Count < count) groups.Add((firstGid + groups.Count, _placement.ChooseNodes(load, _settings.Voters, HasRoom)));
        return new CreateGroups(groups, $"{nodes.Length} nodes shall share the data");

        bool HasRoom(string node) => _disks.FillWithOnly(node, share * (load[node] + 1)) <= DiskBudget.Filling;
    }

    private bool HasRoomFor(CreateGroups step, ShardsView shards)
    {
        Dictionary<int, IReadOnlyList<string>> nodesOf = step.Groups.ToDictionary();
        foreach (GroupView group in DataGroups) nodesOf[group.Gid] = VoterNodesOf(group);
        int[] targets = shards.SpreadOver(nodesOf.Keys);
        ShardView[] moving = [.. shards.All.Where(shard => shard.Gid > 0 && shard.Gid != targets[shard.Number])];
        return _nodes.Keys.All(HasRoom);

        bool HasRoom(string node)
        {
            ILookup<bool, ShardView> byPresence = moving.Where(shard => nodesOf[targets[shard.Number]].Contains(node))
                .ToLookup(shard => nodesOf[shard.Gid].Contains(node));
            long added = byPresence[false].Sum(static shard => shard.Bytes);
            long twice = byPresence[true].GroupBy(shard => (shard.Gid, targets[shard.Number]), static shard => shard.Bytes)
                .Sum(static pair => pair.OrderDescending().Take(ShardsInFlight).Sum());
            return _disks.Fits(node, added, DiskBudget.Full) && _disks.FitsTwice(node, twice, added);
        }
    }

    // A whole replica may be too large for every other node.
    private List<MoveShard> PlanShardsForSpace()
    {
        List<MoveShard> moves = [];
        foreach (string node in _nodes.Keys.OrderByDescending(node => _disks.FillOf(node)))
        {
            while (IsFilling(node) && FindShardMove(node, moves) is { } move) moves.Add(Book(move));
        }

        return moves;
    }

    private MoveShard? FindShardMove(string full, List<MoveShard> planned) =>
        (from shard in MovableShards().ExceptBy(planned.Select(static move => move.Shard.Number), static shard => shard.Number)
         let source = GroupOf(shard)
         where shard.Bytes > 0 && source.IsOn(full)
         from target in _whole
         where target.HoldsData && !target.IsOn(full) && MayMove(shard, target, LevelOfRelief(full, shard.Bytes))
         orderby VoterNodesOf(target).Max(node => _disks.FillOf(node)), shard.Bytes descending
         select new MoveShard(shard, source, target, ExplainFill(full))).FirstOrDefault();

    // Shards that have moved for space return when there is room again, so that each leader has its share.
    private IEnumerable<Step> PlanShardForBalance()
    {
        ILookup<int, ShardView> byGroup = MovableShards().ToLookup(static shard => shard.Gid);
        return (from shard in MovableShards()
                from target in _whole
                let difference = byGroup[shard.Gid].Count() - byGroup[target.Gid].Count()
                where target.HoldsData && difference >= LeastDifference && MayMove(shard, target, DiskBudget.Roomy)
                orderby difference descending, shard.Bytes
                select new MoveShard(shard, GroupOf(shard), target, $"that group has {difference} shards fewer")).Take(1);
    }

    private IEnumerable<ShardView> MovableShards() =>
        Record.Has(MarkKind.Shards) ? [] : _view.Shards!.All.Where(shard => _whole.Exists(group => group.Gid == shard.Gid));

    private GroupView GroupOf(ShardView shard) => DataGroups.First(group => group.Gid == shard.Gid);

    private bool MayMove(ShardView shard, GroupView target, double level)
    {
        GroupView source = GroupOf(shard);
        return target.Voters.All(HasRoom)
            && _placement.RiskOf(VoterNodesOf(target)).OfFailures <= _placement.RiskOf(VoterNodesOf(source)).OfFailures;

        bool HasRoom(MemberView voter) => source.IsOn(voter.Node)
            ? !voter.IsFull && _disks.FitsTwice(voter.Node, shard.Bytes)
            : TakesLoad(_nodes[voter.Node]) && _disks.Fits(voter.Node, shard.Bytes, level);
    }

    private MoveShard Book(MoveShard move)
    {
        _disks.Move(move.Shard.Bytes, VoterNodesOf(move.From), VoterNodesOf(move.To));
        return move;
    }
}

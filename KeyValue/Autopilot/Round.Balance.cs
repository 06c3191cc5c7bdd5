namespace Quorleans.KeyValue.Autopilot;

// Spreads groups, replicas and leaders, one step at a time. Each move lowers a group's risk, or keeps it and makes the load more even.
// Neither can fall forever, so the moves end.
internal sealed partial class Round
{
    private const int LeastDifference = 2, LeastShardsPerGroup = 2;

    private void Balance()
    {
        if (!KnowsAllGroups || !_view.Groups.SelectMany(static group => group.Voters).All(Works)) return;
        if (_view.Shards is { IsMoving: true })
        {
            Wait("Shards are moving.");
            return;
        }

        if (!AreNodesSettled) return;
        Step? step = (Step?)PlanGroups() ?? PlanReplica();
        long calmMs = step is null ? _settings.SuspectMs : _settings.CalmMs;
        if ((step ?? PlanLeader()) is not { } next) return;
        if (_history.CalmMs >= calmMs) Take(next);
        else Wait($"In {Seconds(calmMs - _history.CalmMs)}: {next.Text}");
    }

    // With as many groups as nodes, each node holds a like share of the data and leads one group. Several groups on the same nodes are
    // slower than one, so a cluster without spare nodes keeps its single group, unless that would put all grains on one silo.
    private CreateGroups? PlanGroups()
    {
        if (_view.Shards is not { } shards || Record.Has(MarkKind.Shards)) return null;
        NodeView[] nodes = [.. _view.Nodes.Where(node => TakesLoad(node) && shards.Nodes.Contains((node.Name, node.Disk)))];
        int[] gids = [.. _view.Groups.Where(static group => group.HoldsData).Select(static group => group.Gid)];
        int lacking = Math.Min(nodes.Length, shards.Count / LeastShardsPerGroup) - gids.Length;
        if (nodes.Length < _settings.Voters + (_view.GrainsFollowLeaders ? 0 : 1) || lacking <= 0) return null;
        Dictionary<string, int> load = nodes.ToDictionary(static node => node.Name, node => LoadOf(node.Name));
        List<(int, IReadOnlyList<string>)> groups = [];
        for (int gid = Math.Max(PlannerSettings.FirstGid, gids.DefaultIfEmpty().Max() + 1); groups.Count < lacking; gid++)
        {
            List<string> chosen = [];
            while (chosen.Count < _settings.Voters)
            {
                chosen.Add(load.Keys.Except(chosen).OrderBy(node => _placement.RiskOf([.. chosen, node]).Score)
                    .ThenBy(node => load[node]).ThenBy(_placement.RankOf).First());
                load[chosen[^1]]++;
            }

            groups.Add((gid, chosen));
        }

        return new CreateGroups(groups, $"{nodes.Length} nodes shall share the data");
    }

    private ChangeMembers? PlanReplica()
    {
        Move? best = (from one in _view.Groups
                      where !one.Learners.Any()
                      from node in CandidatesFor(one)
                      select FindMove(one, node.Name)).OfType<Move>().MaxBy(static move => move.Gain);
        return best is null
            ? null
            : new ChangeMembers(best.Group, $"Add a learner of {best.Group.Name} on {best.To}", best.Reason) { Add = _nodes[best.To] };
    }

    /// <summary>The best move of one of a group's voters to a node; null if none is an improvement.</summary>
    private Move? FindMove(GroupView group, string to) => TakesLoad(_nodes[to]) ? RateMove(group, to) : null;

    private Move? RateMove(GroupView group, string to)
    {
        if (group.Voters.Any(voter => voter.Node == to)) return null;
        string[] nodes = [.. group.Voters.Select(static voter => voter.Node)];
        Risk before = _placement.RiskOf(nodes);
        return (from voter in @group.Voters
                where !IsKept(@group, voter.Node) && !Record.Has(MarkKind.Lead, @group.Name, voter.Node)
                let after = _placement.RiskOf(nodes.Where(node => node != voter.Node).Append(to))
                let difference = @group.HoldsData ? LoadOf(voter.Node) - LoadOf(to) : 0
                where after.Score < before.Score || (after == before && difference >= LeastDifference)
                let gain = (before.Score - after.Score, difference, voter.Node != @group.Leader)
                select new Move(@group, voter, to, gain, ExplainMove(before, after, voter.Node, to))).MaxBy(static move => move.Gain);
    }

    private string ExplainMove(Risk before, Risk after, string from, string to) =>
        after.ZonePairs < before.ZonePairs ? $"{from} shares its zone with another voter"
        : after.MachinePairs < before.MachinePairs ? $"{from} shares its machine with another voter"
        : after != before ? "the last two nodes hold its majority, and a scale-down would stop both"
        : $"{from} has {LoadOf(from)} replicas with data and {to} has {LoadOf(to)}";

    private void WarnOfRisks()
    {
        GroupView[] onLast =
            [.. _view.Groups.Where(group => _placement.RiskOf(group.Voters.Select(static voter => voter.Node)).IsOnLastNodes)];
        string names = string.Join(", ", onLast.Select(static group => group.Name));
        if (onLast.Length > 0) _warnings.Add($"The last two nodes hold the majority of {names}. Do not stop both at once.");
        _exposed.AddRange(onLast.Where(WillLowerRisk).Select(static group => group.Name));
        if (_view.Nodes.Select(node => _history.LastSeen(node.Name).Zone).Where(static zone => zone.Length > 0).Distinct().Count() < 2)
            return;
        _warnings.AddRange(
            from one in _view.Groups
            from zone in one.Voters.CountBy(voter => _history.LastSeen(voter.Node).Zone)
            where zone.Key.Length > 0 && 2 * zone.Value > one.Voters.Count()
            group one.Name by zone.Key into groups
            select $"Zone {groups.Key} holds the majority of {string.Join(", ", groups)}. A group survives any zone's loss only in three.");
    }

    // A node that is suspect or shunned only delays the move, so it counts. An operator's learner prevents every move.
    private bool WillLowerRisk(GroupView group) => !group.Learners.Any(learner => IsKept(group, learner.Node))
        && _view.Nodes.Any(node =>
            !IsDead(node.Name) && node.HasRoom && !IsAvoided(node.Name) && RateMove(group, node.Name) is { Gain.Risk: > 0 });

    /// <summary>Whether a node may get replicas for balance. One from which an operator has taken a replica may be about to go.</summary>
    private bool TakesLoad(NodeView node) => IsSteady(node) && node.HasRoom && !_history.IsShunned(node.Name) && !IsAvoided(node.Name);

    private int LoadOf(string node) => _view.Groups.Count(group => group.HoldsData && group.Voters.Any(voter => voter.Node == node));

    private sealed record Move(GroupView Group, MemberView From, string To, (int Risk, int Load, bool KeepsLeader) Gain, string Reason);
}

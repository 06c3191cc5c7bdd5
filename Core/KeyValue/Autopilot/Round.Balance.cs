namespace Quorleans.KeyValue.Autopilot;

// Spreads groups, replicas and leaders. Each move lowers a group's risk, or relieves a filling disk, or makes the load more even, and
// undoes none that ranks higher. None of these can go on forever, so the moves end.
internal sealed partial class Round
{
    private const int LeastDifference = 2;

    // The groups that may change for balance: all but those with a voter in a crash loop.
    private readonly List<GroupView> _whole = [];
    private readonly Dictionary<string, Risk> _risks = [];

    private void Balance()
    {
        _whole.AddRange(_view.Groups.Where(group => !IsOnFlappingNode(group)));
        if (!KnowsAllGroups || !_whole.SelectMany(static group => group.Voters).All(Works)) return;
        if (_view.Shards is { IsMoving: true })
        {
            Wait("Shards are moving.");
            return;
        }

        if (!AreNodesSettled) return;
        // A node frees the files of data that has left some time later. Until then it looks fuller than it is.
        if (_history.SinceMoveMs < _settings.SuspectMs && _nodes.Keys.Any(node => _disks.MissingOn(node) > 0))
        {
            Wait("The nodes free the space of data that has moved.");
            return;
        }

        Step[] copies = PlanCopies();
        if (copies.Length == 0) WarnOfMissingSpace();
        long calmMs = copies.Length == 0 ? _settings.SuspectMs : _settings.CalmMs;
        foreach (Step step in copies.Length == 0 && PlanLeader() is { } leader ? [leader] : copies)
        {
            if (_history.CalmMs >= calmMs) Take(step);
            else Wait($"In {Seconds(calmMs - _history.CalmMs)}: {step.Text}");
        }
    }

    private Step[] PlanCopies()
    {
        Func<IEnumerable<Step>>[] kinds = [PlanGroups, PlanReplicas, PlanShardsForSpace, PlanShardForBalance];
        return kinds.Select(static plan => plan().ToArray()).FirstOrDefault(static steps => steps.Length > 0) ?? [];
    }

    // Moves that share neither a group nor a node run side by side.
    private IEnumerable<Step> PlanReplicas()
    {
        IEnumerable<Move> moves = (from one in _whole
                                   where !one.Learners.Any()
                                   from node in CandidatesFor(one)
                                   where !_receiving.Contains(node.Name)
                                   select FindMove(one, node.Name)).OfType<Move>().OrderByDescending(static move => move.Gain);
        List<Move> chosen = [];
        foreach (Move move in moves)
        {
            if (!chosen.Exists(other => move.OnlyMakesWay || move.Overlaps(other))) chosen.Add(move);
        }

        return chosen.Select(move =>
            new ChangeMembers(move.Group, $"Add a learner of {move.Group.Name} on {move.To}", move.Reason) { Add = _nodes[move.To] });
    }

    /// <summary>The best move of one of a group's voters to a node; null if none is an improvement.</summary>
    private Move? FindMove(GroupView group, string to) => TakesLoad(_nodes[to]) ? RateMove(group, to) : null;

    private Move? RateMove(GroupView group, string to)
    {
        if (group.Voters.Any(voter => voter.Node == to)) return null;
        return MovableVotersOf(group).Select(voter => RateMove(group, voter, to)).OfType<Move>().MaxBy(static move => move.Gain);
    }

    private IEnumerable<MemberView> MovableVotersOf(GroupView group) =>
        group.Voters.Where(voter => !IsKept(group, voter.Node) && !Record.Has(MarkKind.Lead, group.Name, voter.Node));

    private Risk RiskOf(GroupView group) =>
        _risks.TryGetValue(group.Name, out Risk known) ? known : _risks[group.Name] = _placement.RiskOf(VoterNodesOf(group));

    private Risk RiskAfterMove(GroupView group, string from, string to) =>
        _placement.RiskOf(VoterNodesOf(group).Where(node => node != from).Append(to));

    // A busy node may have no replica that can move to an idle node. A node with medium load then gives the idle node one of its own,
    // and takes one from the busy node.
    private bool CouldRelieveAnother(string node) => _loads.Values.Max() > LoadOf(node) && TakesLoad(_nodes[node]) &&
        (from one in DataGroups
         where !one.IsOn(node) && !one.Learners.Any() && !IsOnFlappingNode(one) && _disks.Fits(node, _disks.BytesOf(one), DiskBudget.Roomy)
         from voter in MovableVotersOf(one)
         where LoadOf(voter.Node) > LoadOf(node) && RiskAfterMove(one, voter.Node, node) == RiskOf(one)
         select voter).Any();

    private Move? RateMove(GroupView group, MemberView voter, string to)
    {
        string from = voter.Node;
        Risk before = RiskOf(group);
        int difference = group.HoldsData ? LoadOf(from) - LoadOf(to) : 0;
        bool isUneven = difference >= LeastDifference || (difference == 1 && CouldRelieveAnother(from));
        if (before.Score == 0 && !isUneven && !IsFilling(from)) return null;

        Risk after = RiskAfterMove(group, from, to);
        long bytes = _disks.BytesOf(group);
        bool isSafer = after.Score < before.Score && Fits(after.OfFailures < before.OfFailures ? DiskBudget.Full : DiskBudget.Roomy);
        bool relieves = bytes > 0 && IsFilling(from) && after.OfFailures <= before.OfFailures && Fits(LevelOfRelief(from, bytes));
        bool evens = after == before && isUneven && Fits(DiskBudget.Roomy);
        if (!isSafer && !relieves && !evens) return null;
        string reason = isSafer || !relieves ? ExplainMove(before, after, from, to) : ExplainFill(from);
        int lessRisk = isSafer ? before.Score - after.Score : 0;
        return new Move(group, voter, to, (lessRisk, relieves ? _disks.FillOf(from) : 0, difference, from != group.Leader), reason);

        // A learner's copy had room when it began.
        bool Fits(double level) => group.IsOn(to) || _disks.Fits(to, bytes, level);
    }

    private bool IsFilling(string node) => _disks.FillOf(node) > DiskBudget.Filling;

    // If all nodes fill up, a move still helps as long as its target stays emptier than its source.
    private double LevelOfRelief(string source, long bytes) =>
        Math.Clamp(_disks.FillOf(source, -bytes), DiskBudget.Filling, DiskBudget.Full);

    private static string ExplainFill(string node) => $"the disk of {node} is filling up";

    private string ExplainMove(Risk before, Risk after, string from, string to) =>
        after.ZonePairs < before.ZonePairs ? $"{from} shares its zone with another voter"
        : after.MachinePairs < before.MachinePairs ? $"{from} shares its machine with another voter"
        : after != before ? "the last two nodes hold its majority, and a scale-down would stop both"
        : $"{from} has {LoadOf(from)} replicas with data and {to} has {LoadOf(to)}";

    private void WarnOfMissingSpace()
    {
        string[] filling = [.. _nodes.Keys.Where(node => _disks.MissingOn(node) > 0).OrderBy(_placement.RankOf)];
        if (filling.Length == 0) return;
        _missingSpace = $"The disks of {string.Join(", ", filling)} are filling up, and no move can relieve them. "
            + $"They lack about {Roughly(filling.Sum(_disks.MissingOn))} in all.";
        _warnings.Add($"{_missingSpace} Enlarge them, or add nodes.");
    }

    // Each new text of a warning is logged, so the figure has a single digit.
    private static string Roughly(long bytes)
    {
        (double number, string unit) = bytes >> 30 > 0 ? ((double)bytes / (1 << 30), "GiB") : ((double)bytes / (1 << 20), "MiB");
        double step = Math.Pow(10, Math.Floor(Math.Log10(Math.Max(1, number))));
        return $"{(long)(Math.Ceiling(number / step) * step)} {unit}";
    }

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
    private bool TakesLoad(NodeView node)
    {
        bool hasFailedLately = _history.IsShunned(node.Name) || _history.IsFlapping(node.Name);
        bool isReliable = IsSteady(node) && !hasFailedLately;
        return isReliable && node.HasRoom && !IsAvoided(node.Name);
    }

    private bool IsOnFlappingNode(GroupView group) => group.Members.Any(member => _history.IsFlapping(member.Node));

    private int LoadOf(string node) => _loads.GetValueOrDefault(node);

    private static string[] VoterNodesOf(GroupView group) => [.. group.Voters.Select(static voter => voter.Node)];

    private sealed record Move(
        GroupView Group, MemberView From, string To, (int Risk, double Fill, int Load, bool KeepsLeader) Gain, string Reason)
    {
        public bool OnlyMakesWay => Gain is { Risk: 0, Fill: 0, Load: < LeastDifference };

        public bool Overlaps(Move other) => Group == other.Group || Uses(other.From.Node) || Uses(other.To);

        private bool Uses(string node) => node == From.Node || node == To;
    }
}

namespace Quorleans.KeyValue.Autopilot;

/// <summary>
/// The durations that one view cannot show. They are measured on a clock that runs only between consecutive surveys of a planner with a
/// majority. So a full stop, a pause of the process or a lost majority makes no node dead.
/// </summary>
/// <param name="settings">The times.</param>
internal sealed class History(PlannerSettings settings)
{
    // A rolling update and its rollback restart each node twice.
    private const int ReturnsOfFlapping = 3;
    private Dictionary<string, NodeHistory> _nodes = [];
    private Dictionary<(string Group, int Id), MemberHistory> _members = [];
    private Dictionary<Mark, long> _requestedAt = [];
    private Mark[] _manual = [];
    private long? _observedAt;
    private bool _isInterrupted;
    private long _now, _disturbedAt, _manualAt, _movedAt;

    /// <summary>The time since a node came, went or returned, an operator changed a placement, or a step for balance failed.</summary>
    public long CalmMs => _now - _disturbedAt;

    /// <summary>The time since an operator changed a placement.</summary>
    public long SinceManualMs => _now - _manualAt;

    /// <summary>The time since a shard has moved, or a member has left a group.</summary>
    public long SinceMoveMs => _now - _movedAt;

    /// <summary>Advances the durations to a view.</summary>
    public void Observe(ClusterView view, long nowMs)
    {
        long gap = nowMs - (_observedAt ?? nowMs);
        // Nodes may have come and gone unseen, for example while another planner ran.
        if (gap > settings.LongestGapMs) (_nodes, _members, _manualAt) = ([], [], _now);
        else if (!_isInterrupted) _now += gap;
        (_observedAt, _isInterrupted) = (nowMs, false);

        Mark[] manual = [.. view.Record.Marks.Where(static mark => mark.IsManual)];
        if (manual.Except(_manual).Any()) _manualAt = _disturbedAt = _now;
        _manual = manual;
        _requestedAt = view.Record.Marks.Where(static mark => mark.Kind == MarkKind.StopRequested)
            .ToDictionary(static mark => mark, mark => _requestedAt.GetValueOrDefault(mark, _now));
        HashSet<string> heard = [.. view.Groups.SelectMany(static group => group.Members).Where(static member => member.IsActive)
            .Select(static member => member.Node)];
        _nodes = view.Nodes.ToDictionary(static node => node.Name, node => Observe(node, heard.Contains(node.Name)));
        int members = _members.Count;
        // A group without a leader reports no members, so their durations begin again.
        _members = view.Groups.SelectMany(static group => group.Members, static (group, member) => (Key: (group.Name, member.Id), member))
            .ToDictionary(static one => one.Key, one => Observe(_members.GetValueOrDefault(one.Key), one.member));
        if (view.Shards is { IsMoving: true } || _members.Count < members) OnMove();
    }

    /// <summary>Notes that data leaves a node.</summary>
    public void OnMove() => _movedAt = _now;

    /// <summary>Excludes the time until the next view.</summary>
    public void Interrupt() => _isInterrupted = true;

    /// <summary>Delays steps for balance.</summary>
    public void Disturb() => _disturbedAt = _now;

    /// <summary>Lets other nodes go first after a learner has failed on a node.</summary>
    public void OnRemoved(GroupView group, MemberView learner)
    {
        if (_members.ContainsKey((group.Name, learner.Id)) && StalledMs(group, learner) >= settings.CalmMs)
            _nodes[learner.Node].ShunnedUntil = _now + settings.CalmMs;
    }

    /// <summary>The time for which a node has served nothing; 0 while it answers or a leader hears it.</summary>
    public long DownMs(string node) => _now - (_nodes[node].DownSince ?? _now);

    /// <summary>The time for which a node has not answered, even if a leader hears it.</summary>
    public long SilentMs(string node) => _now - (_nodes[node].SilentSince ?? _now);

    /// <summary>The time for which a member's node has not answered, and its own leader has not heard it either.</summary>
    public long MissedMs(GroupView group, MemberView member) =>
        Math.Min(SilentMs(member.Node), _now - (_members[(group.Name, member.Id)].InactiveSince ?? _now));

    /// <summary>The time for which a request to stop has waited.</summary>
    public long WaitingMs(Mark request) => _now - _requestedAt[request];

    /// <summary>Whether a node that had worked was silent a short time ago.</summary>
    public bool IsSuspect(string node) => _now < _nodes[node].SuspectUntil;

    /// <summary>Whether a node has returned several times, and has not run for the time until dead in between or since.</summary>
    public bool IsFlapping(string node) => _nodes[node].Returns >= ReturnsOfFlapping;

    /// <summary>Whether a learner has failed on a node a short time ago.</summary>
    public bool IsShunned(string node) => _now < _nodes[node].ShunnedUntil;

    /// <summary>A node's last answer, which names its zone and machine while it is silent.</summary>
    public NodeView LastSeen(string node) => _nodes[node].LastSeen;

    /// <summary>The time for which a member has followed its leader since it caught up.</summary>
    public long FollowingMs(GroupView group, MemberView member) => _now - (_members[(group.Name, member.Id)].FollowingSince ?? _now);

    /// <summary>The time for which a member has neither been caught up nor made progress.</summary>
    public long StalledMs(GroupView group, MemberView member) => _now - _members[(group.Name, member.Id)].ProgressAt;

    private NodeHistory Observe(NodeView node, bool isHeard)
    {
        if (!_nodes.TryGetValue(node.Name, out NodeHistory? history))
        {
            history = new NodeHistory { LastSeen = node };
            Disturb();
        }

        if (node.Health != NodeHealth.Silent && node.Disk != history.LastSeen.Disk)
        {
            // A node that is new, or has a new disk, has no past that speaks against it.
            history = new NodeHistory { LastSeen = node };
            Disturb();
        }

        if (node.Health != NodeHealth.Silent) history.LastSeen = node;
        history.SilentSince = node.Health == NodeHealth.Silent ? history.SilentSince ?? _now : null;
        if (node.Health != NodeHealth.Working && !isHeard)
        {
            // One missed answer is no absence.
            history.WasAbsent |= history.DownSince is not null;
            history.DownSince ??= _now;
            return history;
        }

        if (history.WasAbsent)
        {
            history.SuspectUntil = _now + settings.SuspectMs;
            history.ReturnedAt = _now;
            if (++history.Returns <= ReturnsOfFlapping) Disturb();
        }
        else if (_now - history.ReturnedAt >= settings.DeadMs)
        {
            history.Returns = 0;
        }

        (history.DownSince, history.WasAbsent) = (null, false);
        return history;
    }

    private MemberHistory Observe(MemberHistory? before, MemberView member)
    {
        bool advances = before is null || member.IsCaughtUp || member.Progress != before.Progress;
        // Under load a member trails for moments. Only silence begins its time again.
        long? following = !member.IsActive ? null : before?.FollowingSince ?? (member.IsCaughtUp ? _now : null);
        long? inactive = member.IsActive ? null : before?.InactiveSince ?? _now;
        return new MemberHistory(member.Progress, advances ? _now : before!.ProgressAt, following, inactive);
    }

    private sealed class NodeHistory
    {
        public required NodeView LastSeen { get; set; }

        public long? DownSince { get; set; }

        public long? SilentSince { get; set; }

        public bool WasAbsent { get; set; }

        public int Returns { get; set; }

        public long ReturnedAt { get; set; }

        public long SuspectUntil { get; set; }

        public long ShunnedUntil { get; set; }
    }

    private sealed record MemberHistory((long, long) Progress, long ProgressAt, long? FollowingSince, long? InactiveSince);
}

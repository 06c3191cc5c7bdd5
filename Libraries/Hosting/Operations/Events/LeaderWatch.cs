using Quorleans.GrainInterfaces;
using static System.FormattableString;

namespace Quorleans.Hosting;

/// <summary>A local replica's knowledge of its leader.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Term">The replica's term.</param>
/// <param name="Leader">The leader's node, or null.</param>
/// <param name="SilenceMs">The time for which the previous leader had been silent when the replica gave it up.</param>
/// <param name="TimedOut">Whether that silence was a failure. Otherwise the leadership was handed over.</param>
internal sealed record LeaderView(string Group, long Term, string? Leader, long SilenceMs = 0, bool TimedOut = false);

/// <summary>Finds elections, and times without a leader, in the states of a node's replicas. Not thread-safe.</summary>
/// <param name="self">The node.</param>
internal sealed class LeaderWatch(string self)
{
    // An election takes less. The first one also waits for the other nodes to start.
    private const long OutageMs = 3000, FirstOutageMs = 30_000;
    private readonly Dictionary<string, Known> _groups = [];

    /// <summary>The groups that have had no leader for longer than an election takes.</summary>
    public IEnumerable<string> FindLeaderless(long nowMs) =>
        _groups.Where(group => nowMs - group.Value.LostMs >= OutageMs).Select(static group => group.Key);

    /// <summary>Takes the states of all working replicas, and returns the changes.</summary>
    public List<ClusterEvent> Observe(IReadOnlyList<LeaderView> replicas, long nowMs)
    {
        foreach (string gone in _groups.Keys.Except(replicas.Select(static replica => replica.Group)).ToArray()) _groups.Remove(gone);
        List<ClusterEvent> changes = [];
        foreach (LeaderView replica in replicas)
        {
            if (!_groups.TryGetValue(replica.Group, out Known? known)) _groups[replica.Group] = known = new Known();
            known.HasTimedOut |= replica.TimedOut;
            ClusterEvent? change = replica.Leader is null ? OnNoLeader(known, replica, nowMs) : OnLeader(known, replica, nowMs);
            if (change is not null) changes.Add(change);
        }

        return changes;
    }

    private static ClusterEvent? OnNoLeader(Known known, LeaderView replica, long nowMs)
    {
        long lostMs = known.LostMs ??= Math.Max(known.ElectedMs, nowMs - replica.SilenceMs);
        long limitMs = known.Last is null ? FirstOutageMs : OutageMs;
        if (known.IsReported || nowMs - lostMs < limitMs) return null;
        known.IsReported = true;
        return new ClusterEvent
        {
            TimeMs = lostMs, Kind = EventKinds.NoLeader, Level = EventLevels.Error, Subject = SubjectOf(replica), Group = replica.Group,
            Text = $"Group {replica.Group} has no leader.",
        };
    }

    private ClusterEvent? OnLeader(Known known, LeaderView replica, long nowMs)
    {
        // After a start, a follower finds a leader that may have been elected long ago.
        bool isElection = known.Last is null ? replica.Leader == self : replica.Term != known.Last.Term;
        ClusterEvent? change = isElection || known.IsReported ? DescribeLeader(known, replica, nowMs) : null;
        if (change is not null) known.ElectedMs = nowMs;
        known.Last = replica;
        known.LostMs = null;
        known.HasTimedOut = false;
        known.IsReported = false;
        return change;
    }

    private static ClusterEvent DescribeLeader(Known known, LeaderView replica, long nowMs)
    {
        string leads = Invariant($"{replica.Leader} leads {replica.Group} in term {replica.Term}");
        ClusterEvent change = new()
        {
            TimeMs = nowMs, Kind = EventKinds.Leader, Subject = SubjectOf(replica), State = Invariant($"{replica.Term}"),
            Node = replica.Leader, Group = replica.Group, Text = $"{leads}.",
        };
        if (known.Last is not { Leader: var previous }) return change;
        if (previous != replica.Leader) leads += $" in place of {previous}";
        if (!known.HasTimedOut && !known.IsReported) return change with { Text = $"{leads}." };
        long gapMs = nowMs - known.LostMs ?? replica.SilenceMs;
        string text = $"{leads}, after {Wording.Duration(gapMs)} without a leader.";
        bool isSameTerm = replica.Term == known.Last.Term;
        return change with { Level = EventLevels.Warning, DurationMs = gapMs, Text = text, IsSameTerm = isSameTerm };
    }

    private static string SubjectOf(LeaderView replica) => $"leader/{replica.Group}";

    private sealed class Known
    {
        /// <summary>The last state with a leader; null before the first one.</summary>
        public LeaderView? Last { get; set; }

        public long ElectedMs { get; set; }

        public long? LostMs { get; set; }

        /// <summary>Whether a leader has timed out since <see cref="Last"/>. The replica itself remembers only its latest change.</summary>
        public bool HasTimedOut { get; set; }

        public bool IsReported { get; set; }
    }
}

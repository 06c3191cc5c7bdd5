namespace Quorleans.Clerk;

/// <summary>The Clerk's knowledge of one replica.</summary>
internal sealed class Replica(string group, string node)
{
    /// <summary>The node that hosts it.</summary>
    public string Node { get; } = node;

    /// <summary>Its address, <c>group/node</c>.</summary>
    public string Address { get; } = $"{group}/{node}";

    /// <summary>The gate for writes to its node, after the first one.</summary>
    public NodeGate? Gate { get; set; }

    /// <summary>The same for reads.</summary>
    public NodeGate? ReadGate { get; set; }

    /// <summary>The unanswered probe, or null. A replica that hangs gets only one at a time.</summary>
    public ClerkAttempt? Probe { get; set; }

    /// <summary>The number of consecutive probes that timed out.</summary>
    public int Unanswered { get; set; }

    /// <summary>The time of the last probe.</summary>
    public long ProbedMs { get; set; } = long.MinValue / 2;

    /// <summary>Its last answer, for error messages.</summary>
    public string? Problem { get; set; }
}

/// <summary>
/// Finds and remembers a group's leader. A replica proves that it is the leader by a successful answer that names no other leader, because that needs
/// a majority. (A follower may answer reads, but it names its leader.) Everything else is a hint, which is followed at most once per pause. A wrong
/// hint therefore costs one small message. Writes are sent only to a proved leader; without one, an operation is certainly not sent.
/// </summary>
internal sealed class LeaderLocator
{
    private const int MaxReplicas = 64;

    private readonly List<Replica> _replicas = [];
    private readonly string _group;
    private readonly int _minBackOffMs;
    private readonly int _maxBackOffMs;
    private int _next;
    private int _backOffMs;
    private long _probeAtMs;
    private Replica? _hinted;

    public LeaderLocator(string group, IReadOnlyList<string> nodes, int minBackOffMs, int maxBackOffMs, int first)
    {
        _group = group;
        _minBackOffMs = _backOffMs = minBackOffMs;
        _maxBackOffMs = maxBackOffMs;
        for (int i = 0; i < nodes.Count; i++) Find(nodes[i]);
        _next = first % _replicas.Count;
    }

    /// <summary>The leader, or null if none is known.</summary>
    public Replica? Leader { get; private set; }

    /// <summary>Whether the leader does not answer, so that the other replicas are asked.</summary>
    public bool IsSuspect { get; private set; }

    /// <summary>The time of the last evidence that the leader is alive.</summary>
    public long HeardMs { get; private set; } = long.MinValue / 2;

    /// <summary>The known replicas.</summary>
    public IReadOnlyList<Replica> Replicas => _replicas;

    /// <summary>Whether replicas must be asked for the leader.</summary>
    public bool IsSearching => Leader is null || IsSuspect;

    /// <summary>The time of the next probe.</summary>
    public long ProbeAtMs => _hinted is not null ? long.MinValue : _probeAtMs;

    /// <summary>Sets the group's nodes, as named by the controller. Other nodes are no longer asked, unless one of them leads.</summary>
    public void SetNodes(IReadOnlyList<string> nodes)
    {
        foreach (string node in nodes) Find(node);
        for (int i = _replicas.Count - 1; i >= 0; i--)
        {
            Replica replica = _replicas[i];
            if (replica == Leader || replica == _hinted || IsNamed(nodes, replica.Node)) continue;
            _replicas.RemoveAt(i);
            if (_next > i) _next--;
        }

        if (_next >= _replicas.Count) _next = 0;
    }

    /// <summary>Adds nodes to ask.</summary>
    public void AddNodes(IReadOnlyList<string> nodes)
    {
        for (int i = 0; i < nodes.Count; i++) Find(nodes[i]);
    }

    /// <summary>Starts to ask the other replicas because the leader does not answer. It remains the leader until another one proves itself.</summary>
    public void Suspect(long nowMs)
    {
        if (Leader is null || IsSuspect) return;
        IsSuspect = true;
        _probeAtMs = nowMs;
    }

    /// <summary>Ends the suspicion because the leader answered, or a follower still hears from it.</summary>
    public void Trust(long nowMs)
    {
        IsSuspect = false;
        HeardMs = nowMs;
        _backOffMs = _minBackOffMs;
    }

    /// <summary>Records that a replica proved that it leads.</summary>
    /// <returns>Whether the leader changed.</returns>
    public bool Found(Replica replica, long nowMs)
    {
        bool changed = Leader is not null && Leader != replica;
        Leader = replica;
        replica.Problem = null;
        _hinted = null;
        Trust(nowMs);
        return changed;
    }

    /// <summary>Records that a replica does not lead or cannot be reached.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="hint">The leader's node as the replica knows it, or null.</param>
    /// <param name="problem">Its answer, for error messages.</param>
    /// <param name="nowMs">The current time.</param>
    public void Denied(Replica replica, string? hint, string problem, long nowMs)
    {
        replica.Problem = problem;
        if (Leader == replica)
        {
            Leader = null;
            IsSuspect = false;
            _probeAtMs = Math.Min(_probeAtMs, nowMs);
        }

        if (string.IsNullOrEmpty(hint) || hint == replica.Node) return;
        Replica? named = Find(hint);
        if (named is null || named.Probe is not null) return;
        if (named == Leader) Trust(nowMs);
        else if (nowMs - named.ProbedMs >= _backOffMs) _hinted = named;
    }

    /// <summary>Removes the leader. A replica must prove again that it leads.</summary>
    public void Forget(long nowMs)
    {
        Leader = null;
        IsSuspect = false;
        _probeAtMs = nowMs;
    }

    /// <summary>Chooses the replica to ask: the one named by a hint, otherwise the next one without an unanswered probe.</summary>
    /// <param name="nowMs">The current time.</param>
    /// <param name="jitter">0 to 1: distributes the pauses of many Clerks.</param>
    /// <returns>The replica, or null if it is too early.</returns>
    public Replica? NextToProbe(long nowMs, double jitter)
    {
        if (_hinted is { Probe: null } hinted)
        {
            _hinted = null;
            hinted.ProbedMs = nowMs;
            return hinted;
        }

        _hinted = null;
        if (nowMs < _probeAtMs) return null;
        Replica? chosen = null;
        for (int i = 0; i < _replicas.Count && chosen is null; i++)
        {
            Replica candidate = _replicas[_next];
            _next = (_next + 1) % _replicas.Count;
            if (candidate.Probe is null && !(IsSuspect && candidate == Leader)) chosen = candidate;
        }

        _probeAtMs = nowMs + Math.Max(1, (long)(_backOffMs * (0.5 + jitter)));

        // Increase the pause after a round over all replicas, not after each one, so that all are asked quickly once.
        if (_next == 0) _backOffMs = Math.Min(_backOffMs * 2, _maxBackOffMs);
        if (chosen is not null) chosen.ProbedMs = nowMs;
        return chosen;
    }

    /// <summary>The replicas' last answers, for an error message.</summary>
    public string Describe()
    {
        string text = "";
        foreach (Replica replica in _replicas)
            text += (text.Length == 0 ? "" : "; ") + replica.Node + ": " + (replica.Problem ?? (replica.Probe is null ? "not asked" : "no answer"));
        return text;
    }

    private static bool IsNamed(IReadOnlyList<string> nodes, string node)
    {
        foreach (string name in nodes)
            if (name == node) return true;
        return false;
    }

    private Replica? Find(string node)
    {
        foreach (Replica replica in _replicas)
            if (replica.Node == node) return replica;
        if (_replicas.Count == MaxReplicas || node.Contains('/', StringComparison.Ordinal)) return null;
        Replica added = new(_group, node);
        _replicas.Add(added);
        return added;
    }
}

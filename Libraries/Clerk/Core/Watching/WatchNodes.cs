namespace Quorleans.Clerk;

/// <summary>The nodes that can be asked for changes, and their recent failures.</summary>
internal sealed class WatchNodes
{
    private const int FirstWaitMs = 500, LastWaitMs = 10_000, SuspectMs = 3_000;
    private readonly List<Node> _nodes = [];

    /// <summary>Creates the list.</summary>
    /// <param name="names">The initial nodes. Answers name further ones.</param>
    public WatchNodes(IReadOnlyList<string> names)
    {
        foreach (string name in names) Find(name);
    }

    /// <summary>Whether any node has ever answered.</summary>
    public bool HaveAnswered { get; private set; }

    /// <summary>The time that a poll may wait at the node. It is short after a failure, so that the next failure is detected early.</summary>
    public int WaitOf(string name) => Find(name).WaitMs;

    /// <summary>Whether a node recently failed to answer.</summary>
    public bool IsSuspect(string name, long nowMs) => Find(name).SuspectUntilMs > nowMs;

    /// <summary>Records that a node has answered.</summary>
    public void Answered(string name)
    {
        Node node = Find(name);
        HaveAnswered = true;
        node.SuspectUntilMs = long.MinValue;
        node.WaitMs = Math.Min(2 * node.WaitMs, LastWaitMs);
    }

    /// <summary>Records that a node has not answered.</summary>
    public void Failed(string name, long nowMs)
    {
        Node node = Find(name);
        (node.SuspectUntilMs, node.WaitMs) = (nowMs + SuspectMs, FirstWaitMs);
    }

    /// <summary>Chooses the node after another one.</summary>
    /// <param name="before">The previous node, or null.</param>
    /// <param name="refused">Nodes that must not be chosen, or null.</param>
    /// <param name="nowMs">The current time.</param>
    /// <returns>Null if all are refused or suspect.</returns>
    public string? After(string? before, List<string>? refused, long nowMs)
    {
        int start = before is null ? -1 : _nodes.FindIndex(node => node.Name == before);
        for (int i = 1; i <= _nodes.Count; i++)
        {
            Node node = _nodes[(start + i + _nodes.Count) % _nodes.Count];
            if (node.SuspectUntilMs <= nowMs && refused?.Contains(node.Name) != true) return node.Name;
        }

        return null;
    }

    /// <summary>Chooses the node after another one, even if it is suspect.</summary>
    public string AfterAny(string? before) => _nodes[(_nodes.FindIndex(node => node.Name == before) + 1) % _nodes.Count].Name;

    private Node Find(string name)
    {
        foreach (Node node in _nodes)
            if (node.Name == name) return node;
        Node added = new(name);
        _nodes.Add(added);
        return added;
    }

    private sealed class Node(string name)
    {
        public string Name { get; } = name;

        public int WaitMs { get; set; } = FirstWaitMs;

        public long SuspectUntilMs { get; set; } = long.MinValue;
    }
}

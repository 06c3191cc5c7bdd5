using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>
/// Attempts of one kind for several groups that are sent to one node in one message. Each has its own answer or failure.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClerkCall
{
    private readonly List<ClerkAttempt> _attempts = [];

    internal ClerkCall(NodeGate gate, long sentMs) => (Gate, SentMs) = (gate, sentMs);

    /// <summary>The node.</summary>
    public string Node => Gate.Node;

    /// <summary>The attempts in the call.</summary>
    public IReadOnlyList<ClerkAttempt> Attempts => _attempts;

    internal NodeGate Gate { get; }

    internal long SentMs { get; }

    /// <summary>Whether further calls to the node wait for this one.</summary>
    internal bool IsHolding { get; set; } = true;

    /// <summary>The number of operations in its batches.</summary>
    internal int Operations { get; private set; }

    internal void Add(ClerkAttempt attempt)
    {
        _attempts.Add(attempt);
        Operations += attempt.Count;
    }
}

namespace Quorleans.Clerk;

/// <summary>
/// Batches the writes of all groups that one node leads: while a call to the node is in flight, writes for any of these groups wait for the next one.
/// Otherwise each group would send its own, smaller batches, and the cost depends on the number of batches.
/// Reads have a gate of their own, which they pass only while the node is busy.
/// </summary>
internal sealed class NodeGate(string node)
{
    private readonly Queue<ClerkCall> _holding = new();

    /// <summary>The node's name.</summary>
    public string Node { get; } = node;

    /// <summary>The recent calls to the node. A Clerk with a single group adds none, because its batches do not fall apart.</summary>
    public RoundTrips RoundTrips { get; } = new();

    /// <summary>Whether calls to the node wait in queues.</summary>
    public bool IsBusy => HoldMs > BatchingDelays.CalmCallHoldMs;

    private int HoldMs => BatchingDelays.CallHoldMs(RoundTrips.QueuedMs);

    /// <summary>The call to which attempts are being added, or null.</summary>
    public ClerkCall? Current { get; set; }

    /// <summary>The number of calls in flight that delay further ones.</summary>
    public int Holding { get; private set; }

    /// <summary>The number of operations that wait for the node. Each <see cref="ClerkCore.Advance"/> counts them again.</summary>
    public int Waiting { get; set; }

    /// <summary>The number of operations in the calls that delay further ones.</summary>
    public int HoldingOperations { get; private set; }

    /// <summary>The time when the oldest call stops delaying further ones.</summary>
    public long OpensAtMs
    {
        get
        {
            while (_holding.TryPeek(out ClerkCall? oldest) && !oldest.IsHolding) _holding.Dequeue();
            return _holding.TryPeek(out ClerkCall? first) ? first.SentMs + HoldMs : long.MaxValue;
        }
    }

    /// <summary>Starts a call.</summary>
    public ClerkCall Begin(long nowMs)
    {
        Current = new ClerkCall(this, nowMs);
        _holding.Enqueue(Current);
        Holding++;
        return Current;
    }

    /// <summary>Adds a batch to a call.</summary>
    public void Add(ClerkCall call, ClerkAttempt attempt)
    {
        call.Add(attempt);
        HoldingOperations += attempt.Count;
        Waiting -= attempt.Count;
    }

    /// <summary>Stops a call from delaying further ones, because an answer arrived or none is expected.</summary>
    public void Release(ClerkCall call)
    {
        if (!call.IsHolding) return;
        call.IsHolding = false;
        Holding--;
        HoldingOperations -= call.Operations;
    }

    /// <summary>Stops calls from delaying further ones after the maximum time.</summary>
    public void Expire(long nowMs)
    {
        while (OpensAtMs <= nowMs) Release(_holding.Peek());
    }
}

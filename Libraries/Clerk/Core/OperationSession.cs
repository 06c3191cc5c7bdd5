namespace Quorleans.Clerk;

/// <summary>
/// The client's session in one shard: its outstanding writes, in the order of their sequence numbers. All writes before the first of them are
/// complete for the caller, and the replicas may forget them. An operation that hangs in one shard therefore does not retain memory of another.
/// It is a field of its <see cref="ShardState"/>: a Clerk has one for each shard, and a process may have many Clerks.
/// </summary>
internal struct OperationSession
{
    private ClerkOperation? _head;
    private ClerkOperation? _tail;
    private List<(long Sequence, byte[] Key)>? _timedOut;

    /// <summary>
    /// The highest sequence number up to which all writes of this shard are complete or given up. Each batch contains it. Replicas refuse
    /// an attempt of a given-up operation that arrives afterwards.
    /// </summary>
    public long Floor { get; private set; }

    /// <summary>Adds a write. Its number must be higher than all before.</summary>
    public void Add(ClerkOperation operation)
    {
        operation.SessionPrevious = _tail;
        if (_tail is null) _head = operation;
        else _tail.SessionNext = operation;
        _tail = operation;
        Floor = _head!.Sequence - 1;
    }

    /// <summary>Removes a completed write.</summary>
    public void Remove(ClerkOperation operation)
    {
        if (operation.SessionPrevious is null) _head = operation.SessionNext;
        else operation.SessionPrevious.SessionNext = operation.SessionNext;
        if (operation.SessionNext is null) _tail = operation.SessionPrevious;
        else operation.SessionNext.SessionPrevious = operation.SessionPrevious;
        operation.SessionNext = operation.SessionPrevious = null;
        Floor = _head is not null ? _head.Sequence - 1 : Math.Max(Floor, operation.Sequence);
        if (_timedOut is not null) ForgetTimeoutsUpTo(Floor);
    }

    /// <summary>Records a removed write that has timed out, and may still take effect.</summary>
    /// <remarks>
    /// Writes time out in the order of their numbers, so the floor has usually passed it. A transaction's later round has a higher number
    /// than its age suggests.
    /// </remarks>
    public void NoteTimeout(long sequence, ReadOnlySpan<byte> key)
    {
        if (sequence > Floor) (_timedOut ??= []).Add((sequence, key.ToArray()));
    }

    /// <summary>Whether an earlier write of the same key has timed out, and could still be applied after this one.</summary>
    public readonly bool WouldOvertake(ClerkOperation write)
    {
        if (_timedOut is null || (write is TransactionPart part ? part.Whole?.Whole : write) is not { IsDone: false } whole) return false;
        foreach ((long sequence, byte[] key) in _timedOut)
            if (sequence < write.Sequence && whole.Key.Span.SequenceEqual(key)) return true;
        return false;
    }

    private void ForgetTimeoutsUpTo(long floor)
    {
        _timedOut!.RemoveAll(write => write.Sequence <= floor);
        if (_timedOut.Count == 0) _timedOut = null;
    }
}

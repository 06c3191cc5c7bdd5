using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Quorleans.Raft;

/// <summary>
/// A group's log in memory: all entries after <see cref="BaseIndex"/>. Earlier ones are in a snapshot. The write-ahead log on disk
/// is read only at start, so replication never waits for it.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftLog
{
    // Payloads of this size are allocated pinned. Larger ones are large objects, which .NET does not move either.
    private const int LongPayload = 16 << 10;
    private const int LargeObject = 80 << 10;
    private LogEntry[] _entries = [];
    private int _head;
    private int _count;

    internal RaftLog(LogIndex baseIndex, Term baseTerm, LogTime baseTime)
    {
        BaseIndex = baseIndex;
        BaseTerm = baseTerm;
        BaseTime = baseTime;
    }

    /// <summary>The index before the first entry in memory.</summary>
    public LogIndex BaseIndex { get; private set; }

    /// <summary>The term of the entry at <see cref="BaseIndex"/>.</summary>
    public Term BaseTerm { get; private set; }

    /// <summary>The log time of the entry at <see cref="BaseIndex"/>.</summary>
    public LogTime BaseTime { get; private set; }

    /// <summary>The first index in memory; one above <see cref="LastIndex"/> if the log is empty.</summary>
    public LogIndex FirstIndex => BaseIndex.Next;

    /// <summary>The last index.</summary>
    public LogIndex LastIndex => BaseIndex + _count;

    /// <inheritdoc cref="RaftOptions.PinsPayloads"/>
    internal bool PinsPayloads { get; init; } = true;

    /// <summary>The last entry's term.</summary>
    public Term LastTerm => _count == 0 ? BaseTerm : _entries[_head + _count - 1].Term;

    /// <summary>The last entry's log time.</summary>
    public LogTime LastTime => _count == 0 ? BaseTime : _entries[_head + _count - 1].Time;

    /// <summary>The bytes of all entries in memory, as byte limits count them.</summary>
    public long Bytes { get; private set; }

    /// <summary>The entry at an index, which must be in memory.</summary>
    public ref readonly LogEntry this[LogIndex index]
    {
        get
        {
            Invariant.Check(index > BaseIndex && index <= LastIndex, $"Log index {index} is outside {FirstIndex}..{LastIndex}.");
            return ref _entries[_head + (int)(index - BaseIndex) - 1];
        }
    }

    /// <summary>The entries from one index to another, inclusive. Valid until the log changes.</summary>
    public ReadOnlySpan<LogEntry> Range(LogIndex from, LogIndex to)
    {
        if (to < from) return [];
        Invariant.Check(from > BaseIndex && to <= LastIndex, $"Log range {from}..{to} is outside {FirstIndex}..{LastIndex}.");
        return _entries.AsSpan(_head + (int)(from - BaseIndex) - 1, (int)(to - from) + 1);
    }

    /// <summary>Finds the term at an index.</summary>
    /// <param name="index">Any index.</param>
    /// <param name="term">Its term.</param>
    /// <returns>False if the index is before the base or after the end.</returns>
    public bool TryTermAt(LogIndex index, out Term term)
    {
        term = default;
        if (index < BaseIndex || index > LastIndex) return false;
        term = index == BaseIndex ? BaseTerm : this[index].Term;
        return true;
    }

    /// <summary>The first index, from the base on, with the term <paramref name="term"/>. <paramref name="index"/> must have that term.</summary>
    internal LogIndex FirstOfTerm(LogIndex index, Term term)
    {
        while (index > FirstIndex && this[index.Previous].Term == term) index = index.Previous;
        return index;
    }

    /// <summary>The last index at or before <paramref name="index"/> whose term is at most <paramref name="term"/>; the base index if there is none.</summary>
    internal LogIndex LastAtMostTerm(LogIndex index, Term term)
    {
        index = LogIndex.Min(index, LastIndex);
        while (index > BaseIndex && this[index].Term > term) index = index.Previous;
        return LogIndex.Max(index, BaseIndex);
    }

    /// <summary>Copies entries from an index on, up to the limits for bytes and for entries of a message; at least one.</summary>
    internal LogEntry[] Copy(LogIndex from, int maxBytes)
    {
        if (from > LastIndex) return [];
        int start = _head + (int)(from - BaseIndex) - 1;
        int end = _head + _count;
        int stop = start;
        long bytes = 0;
        while (stop < end)
        {
            bytes += _entries[stop].Size;
            if ((bytes > maxBytes && stop > start) || stop - start == MessageCodec.MaximumEntries) break;
            stop++;
        }

        return _entries.AsSpan(start, stop - start).ToArray();
    }

    internal void Append(in LogEntry entry)
    {
        Invariant.Check(entry.Index == LastIndex.Next, $"Appending {entry.Index} after {LastIndex}.");
        Invariant.Check(entry.Term >= LastTerm, $"Appending term {entry.Term} after term {LastTerm} at {entry.Index}.");
        if (_head + _count == _entries.Length) MakeRoom();
        _entries[_head + _count++] = entry with { Payload = Settle(entry.Payload) };
        Bytes += entry.Size;
    }

    /// <summary>Removes the entries from an index on.</summary>
    internal void TruncateFrom(LogIndex index)
    {
        Invariant.Check(index > BaseIndex, $"Truncating at {index}, below the log's base {BaseIndex}.");
        while (LastIndex >= index)
        {
            ref LogEntry last = ref _entries[_head + --_count];
            Bytes -= last.Size;
            last = default;
        }
    }

    /// <summary>Removes the entries up to an index, which a snapshot contains. Clears the array's slots, so that payloads can be collected.</summary>
    internal void CompactTo(LogIndex index)
    {
        if (index <= BaseIndex) return;
        Invariant.Check(index <= LastIndex, $"Compacting to {index}, beyond the last entry {LastIndex}.");
        (Term term, LogTime time) = (this[index].Term, this[index].Time);
        int drop = (int)(index - BaseIndex);
        foreach (ref readonly LogEntry entry in _entries.AsSpan(_head, drop)) Bytes -= entry.Size;
        _entries.AsSpan(_head, drop).Clear();
        _head += drop;
        _count -= drop;
        (BaseIndex, BaseTerm, BaseTime) = (index, term, time);
        if (_count == 0) _head = 0;
    }

    /// <summary>Removes all entries and continues after a snapshot.</summary>
    internal void Reset(LogIndex index, Term term, LogTime time)
    {
        (_entries, _head, _count, Bytes) = ([], 0, 0, 0);
        (BaseIndex, BaseTerm, BaseTime) = (index, term, time);
    }

    /// <summary>
    /// Copies a long payload to pinned memory, which the garbage collector does not move. Entries stay in memory until a snapshot contains them.
    /// Without the copy, the collector would move the messages in which they arrived twice, and all callers would wait.
    /// A short payload from a long message is copied, too. It would keep that message in memory, beside the copies of its long payloads.
    /// </summary>
    private ReadOnlyMemory<byte> Settle(ReadOnlyMemory<byte> payload)
    {
        if (payload.Length >= LargeObject) return payload;
        if (payload.Length < LongPayload)
        {
            bool isInLongMessage = MemoryMarshal.TryGetArray(payload, out ArraySegment<byte> slice) && slice.Array!.Length >= LongPayload;
            return isInLongMessage ? payload.ToArray() : payload;
        }

        byte[] settled = GC.AllocateUninitializedArray<byte>(payload.Length, pinned: PinsPayloads);
        payload.Span.CopyTo(settled);
        return settled;
    }

    private void MakeRoom()
    {
        // Move the entries to the front if half of the array is free there; otherwise grow. Both keep appends amortized constant.
        if (_head > _count)
        {
            _entries.AsSpan(_head, _count).CopyTo(_entries);
            _entries.AsSpan(_count, _head).Clear();
        }
        else
        {
            LogEntry[] larger = new LogEntry[Math.Max(64, _count * 2)];
            _entries.AsSpan(_head, _count).CopyTo(larger);
            _entries = larger;
        }

        _head = 0;
    }
}

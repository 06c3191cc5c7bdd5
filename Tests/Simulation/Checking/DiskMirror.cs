using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Simulation;

/// <summary>
/// The data of the group that one member's disk certainly has: hard state and the terms of its entries, after the last batch that was synced without an error. It is independent
/// of the node and survives its restarts, so it can be compared with the node's messages and with the state that a start recovers.
/// </summary>
internal sealed class DiskMirror
{
    private readonly List<Term> _terms = [];
    private readonly List<Term> _nextTerms = [];
    private HardState _nextHardState;
    private LogIndex _nextBase;
    private LogIndex _nextFrom;
    private LogIndex _nextLast;

    /// <summary>The disk that the member is on, from its first replica on; empty before.</summary>
    internal Guid NodeId { get; set; }

    /// <summary>Whether the disk has the group at all.</summary>
    internal bool Exists { get; private set; }

    /// <summary>Whether the disk was replaced by an older copy. The mirror keeps the state that the member has promised.</summary>
    internal bool IsRolledBack { get; set; }

    internal HardState HardState { get; private set; }

    /// <summary>Up to here a snapshot stands for the log.</summary>
    internal LogIndex Base { get; private set; }

    internal LogIndex Last => Base + _terms.Count;

    /// <summary>Whether a batch is in flight, which may or may not be durable.</summary>
    internal bool InFlight { get; private set; }

    /// <summary>Records that the batch in flight may have changed the log.</summary>
    internal LogIndex MayDifferFrom => InFlight ? _nextFrom : Last.Next;

    internal bool TryTermAt(LogIndex index, out Term term)
    {
        bool held = index > Base && index <= Last;
        term = held ? _terms[(int)(index - Base) - 1] : Term.Zero;
        return held;
    }

    /// <summary>Whether the entry is on the disk, itself or in a snapshot.</summary>
    internal bool Holds(LogIndex index, Term term) => index <= Base || (TryTermAt(index, out Term held) && held == term);

    /// <summary>Records that the log writes a batch. The group's handle has the state after it.</summary>
    internal void Sent(LogGroup group, RaftLog log, long sequence)
    {
        if (IsRolledBack) return;
        InFlight = true;
        (_nextHardState, _nextBase, _nextLast) = (group.HardState, group.FirstIndex.Previous, group.LastIndex);
        LogIndex from = _nextLast.Next;
        while (from > group.FirstIndex && group.SequenceOf(from.Previous) == sequence) from = from.Previous;
        _nextFrom = from;
        _nextTerms.Clear();
        for (LogIndex index = from; index <= _nextLast; index = index.Next) _nextTerms.Add(log.TryTermAt(index, out Term term) ? term : Term.Zero);
    }

    /// <summary>Records that the batch in flight is durable.</summary>
    internal void Durable()
    {
        if (!InFlight || IsRolledBack) return;
        (InFlight, Exists, HardState) = (false, true, _nextHardState);
        int kept = (int)Math.Clamp(_nextFrom.Previous - Base, 0, _terms.Count);
        _terms.RemoveRange(kept, _terms.Count - kept);
        int covered = (int)Math.Clamp(_nextBase - Base, 0, _terms.Count);
        _terms.RemoveRange(0, covered);
        Base = _nextBase;
        _terms.AddRange(_nextTerms);
        Invariant.Check(Last == _nextLast, $"The mirror of a disk ends at {Last}, not at {_nextLast}.");
    }

    /// <summary>The node started. From here on the mirror has the state that the node recovered.</summary>
    internal void Recovered(LogGroup group, RaftLog log)
    {
        (InFlight, Exists, HardState, Base) = (false, true, group.HardState, group.FirstIndex.Previous);
        _terms.Clear();
        for (LogIndex index = group.FirstIndex; index <= group.LastIndex; index = index.Next) _terms.Add(log.TryTermAt(index, out Term term) ? term : Term.Zero);
    }

    /// <summary>Records that the machine stopped with a batch in flight. The next start shows whether it is durable.</summary>
    internal void Forget()
    {
        InFlight = false;
        Exists = false;
        HardState = default;
        Base = LogIndex.Zero;
        _terms.Clear();
    }
}

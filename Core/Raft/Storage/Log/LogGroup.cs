using System.ComponentModel;
using System.Numerics;

namespace Quorleans.Raft.Storage;

/// <summary>
/// A group's index into a node's log, including the batch that is being built: the batch and size of each entry, but not the entries themselves. Used
/// only on the loop of the log's owner.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogGroup
{
    private Mark[] _marks = [];
    private int _head;
    private int _count;
    private readonly WriteAheadLog _log; // private, because callers' threads have this object, and only the loop may use the log

    internal LogGroup(WriteAheadLog log, int number, GroupId id, MemberId self, Membership initial)
    {
        _log = log;
        Number = number;
        Id = id;
        Self = self;
        Initial = initial;
    }

    /// <summary>The group.</summary>
    public GroupId Id { get; }

    /// <summary>This node's member id in the group.</summary>
    public MemberId Self { get; }

    /// <summary>The replica's initial configuration.</summary>
    public Membership Initial { get; }

    /// <summary>The last hard state that was passed to the log.</summary>
    public HardState HardState { get; internal set; }

    /// <summary>The last snapshot that was recorded in the log.</summary>
    public SnapshotMetadata? Snapshot { get; internal set; }

    /// <summary>The file of that snapshot.</summary>
    public string? SnapshotFile { get; internal set; }

    /// <summary>The index after the snapshot, which is that of the first entry.</summary>
    public LogIndex FirstIndex => (Snapshot?.Index ?? LogIndex.Zero).Next;

    /// <summary>The index of the last entry, or of the snapshot if there is none.</summary>
    public LogIndex LastIndex => FirstIndex.Previous + _count;

    /// <summary>
    /// The encoded bytes of live entries and of the hard state, without padding. The MIT labs call this the size of the Raft state.
    /// </summary>
    public long LiveBytes { get; private set; } = LogRecords.HardStateBytes;

    internal int Number { get; }

    internal bool IsRemoved { get; set; }

    // The state after the last closed batch, which the opening of a new segment contains.
    internal bool IsTouched { get; set; }

    internal bool IsClosed { get; set; }

    internal HardState ClosedHardState { get; set; }

    internal SnapshotMetadata? ClosedSnapshot { get; set; }

    internal string? ClosedSnapshotFile { get; set; }

    internal bool IsIn(WriteAheadLog log) => _log == log;

    /// <summary>The sequence number of the last batch to which an entry was written.</summary>
    internal long SequenceOf(LogIndex index) => MarkOf(index).Sequence;

    internal Mark MarkOf(LogIndex index) => At((int)(index - FirstIndex));

    internal void Push(long sequence, int bytes)
    {
        if (_count == _marks.Length) Grow();
        At(_count++) = new Mark(sequence, bytes);
        LiveBytes += bytes;
    }

    internal Mark PopLast()
    {
        Mark mark = At(--_count);
        LiveBytes -= mark.Bytes;
        return mark;
    }

    /// <summary>Removes the first entry. The caller advances the snapshot's index.</summary>
    internal Mark PopFirst()
    {
        Mark mark = At(0);
        _head = (_head + 1) & (_marks.Length - 1);
        _count--;
        LiveBytes -= mark.Bytes;
        return mark;
    }

    internal int Count => _count;

    internal Mark Replace(LogIndex index, long sequence)
    {
        ref Mark mark = ref At((int)(index - FirstIndex));
        Mark old = mark;
        mark = old with { Sequence = sequence };
        return old;
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Id} [{FirstIndex}..{LastIndex}]";

    private ref Mark At(int position) => ref _marks[(_head + position) & (_marks.Length - 1)];

    private void Grow()
    {
        Mark[] larger = new Mark[(int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(64, _marks.Length * 2))];
        for (int i = 0; i < _count; i++) larger[i] = At(i);
        _marks = larger;
        _head = 0;
    }

    /// <summary>The batch that contains an entry, and the entry's encoded size.</summary>
    internal readonly record struct Mark(long Sequence, int Bytes);
}

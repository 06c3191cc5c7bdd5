namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Reads the newest entry of each key in a list of runs, deletion marks included. It holds references to the runs until it is disposed.
/// Creating it does no I/O. One thread may use it at a time. Its spans are valid until it moves.
/// </summary>
internal sealed class RunCursor : IDisposable
{
    /// <summary>Lets all entries pass as the value of <c>afterRevision</c>.</summary>
    public const long AllRevisions = -1;

    private readonly List<EntryCursor> _cursors = [];
    private readonly ByteBuffer _previous = new();
    private readonly byte[]? _start;
    private readonly bool _inclusive, _backward;
    private readonly long _afterRevision;

    /// <summary>The indexes of the cursors that have an entry. The first has the next key, and is the newest with that key.</summary>
    private readonly int[] _heap;

    private EntryCursor? _current;
    private int _count = -1;
    private bool _unusable;

    private RunCursor(
        ReadOnlySpan<Run> runs, ReadOnlySpan<byte> start, bool inclusive, bool backward, long afterRevision, bool merges,
        ReadOnlyMemory<byte> end = default)
    {
        _start = start.IsEmpty && (backward || inclusive) ? null : start.ToArray();
        (_inclusive, _backward, _afterRevision) = (inclusive, backward, afterRevision);
        _heap = new int[runs.Length];
        try
        {
            foreach (Run run in runs)
            {
                // A key's versions rise, so a run without later entries hides none in older runs.
                if (run.Info.MaxVersion <= afterRevision) continue;
                if (!(backward ? run.Info.Bounds.MayOverlap(end.Span, start) : run.Info.Bounds.MayOverlap(start, end.Span))) continue;
                int readBytes = run.Store.Options.BufferBytes / (merges ? 1 : 4);
                _cursors.Add(new EntryCursor(run, backward, readBytes, merges ? CacheUse.Peek : CacheUse.Fill) { End = end });
            }
        }
        catch (ObjectDisposedException)
        {
            Dispose();
            throw;
        }
    }

    public ReadOnlySpan<byte> Key => Current.Key;

    /// <summary>Whether the key was deleted.</summary>
    public bool IsMark => Current.Head.IsMark;

    /// <summary>The item's version, or the revision of the deletion.</summary>
    public long Version => Current.Head.Version;

    public bool Expires => Current.Head.Expires;

    /// <summary>The length of the value.</summary>
    public int Length => Current.Head.Length;

    /// <summary>The item's <see cref="ItemHash"/>. A large value is not read for it.</summary>
    public UInt128 Hash => Current.Hash;

    /// <summary>The stored bytes that the cursor has passed in all runs, for pacing and progress.</summary>
    public long BytesPassed { get; private set; }

    internal EntryCursor Current => _current ?? throw new InvalidOperationException("The cursor is not at an entry.");

    /// <summary>Reads in ascending order.</summary>
    /// <param name="runs">The runs, the newest first.</param>
    /// <param name="from">The key to begin at.</param>
    /// <param name="inclusive">Whether that key itself is included.</param>
    /// <param name="afterRevision">Only keys whose newest entry is later than this revision are returned.</param>
    public static RunCursor Forward(
        ReadOnlySpan<Run> runs, ReadOnlySpan<byte> from = default, bool inclusive = true, long afterRevision = AllRevisions) =>
        new(runs, from, inclusive, backward: false, afterRevision, merges: false);

    /// <summary>Reads in descending order.</summary>
    /// <param name="runs">The runs, the newest first.</param>
    /// <param name="below">Only lower keys are returned. Empty for all keys.</param>
    /// <param name="afterRevision">Only keys whose newest entry is later than this revision are returned.</param>
    public static RunCursor Backward(ReadOnlySpan<Run> runs, ReadOnlySpan<byte> below = default, long afterRevision = AllRevisions) =>
        new(runs, below, inclusive: false, backward: true, afterRevision, merges: false);

    /// <summary>Reads a range of keys, from only those runs and blocks that can hold it.</summary>
    /// <param name="runs">The runs, the newest first.</param>
    /// <param name="from">The lowest key.</param>
    /// <param name="to">The end, exclusive; empty for none.</param>
    /// <param name="backward">The direction.</param>
    public static RunCursor Within(ReadOnlySpan<Run> runs, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> to, bool backward) =>
        new(runs, (backward ? to : from).Span, inclusive: !backward, backward, AllRevisions, merges: false, backward ? from : to);

    /// <summary>Reads everything with large reads, and adds nothing to the cache.</summary>
    public static RunCursor Whole(ReadOnlySpan<Run> runs) =>
        new(runs, default, inclusive: true, backward: false, AllRevisions, merges: true);

    /// <summary>The item's value. A large one is read from the disk.</summary>
    public ReadOnlySpan<byte> ReadValue() => Current.ReadValue();

    /// <summary>Moves to the next key.</summary>
    /// <returns>False at the end.</returns>
    /// <exception cref="RunDamagedException">A block is damaged. The cursor cannot be used after any exception.</exception>
    public bool MoveNext()
    {
        if (_unusable) throw new InvalidOperationException("The cursor has failed or was disposed.");
        _unusable = true;
        _current = null;
        do
        {
            if (_count < 0) Start();
            else if (_count > 0) PassKey();
        }
        while (_count > 0 && Top.Head.Version <= _afterRevision);

        _unusable = false;
        if (_count > 0) _current = Top;
        return _count > 0;
    }

    public void Dispose()
    {
        _unusable = true;
        _current = null;
        foreach (EntryCursor cursor in _cursors) cursor.Dispose();
    }

    private EntryCursor Top => _cursors[_heap[0]];

    private void Start()
    {
        _count = 0;
        for (int i = 0; i < _cursors.Count; i++)
        {
            if (_cursors[i].Seek(_start, _inclusive)) _heap[_count++] = i;
            BytesPassed += _cursors[i].BytesPassed;
        }

        for (int i = (_count / 2) - 1; i >= 0; i--) Sink(i);
    }

    /// <summary>Moves all cursors that are at the current key.</summary>
    private void PassKey()
    {
        bool alone = _count == 1;
        if (!alone) _previous.Set(Top.Key);
        do
        {
            EntryCursor top = Top;
            long before = top.BytesPassed;
            if (!top.MoveNext())
            {
                // The many runs of a copied shard are read one after another, so their merge needs the buffers of only one.
                top.ReleaseBuffers();
                _heap[0] = _heap[--_count];
            }

            BytesPassed += top.BytesPassed - before;
            Sink(0);
        }
        while (!alone && _count > 0 && Top.Key.SequenceEqual(_previous.Span));
    }

    private void Sink(int at)
    {
        for (int child = (2 * at) + 1; child < _count; at = child, child = (2 * at) + 1)
        {
            if (child + 1 < _count && Precedes(_heap[child + 1], _heap[child])) child++;
            if (!Precedes(_heap[child], _heap[at])) return;
            (_heap[at], _heap[child]) = (_heap[child], _heap[at]);
        }
    }

    private bool Precedes(int left, int right)
    {
        int order = _cursors[left].Key.SequenceCompareTo(_cursors[right].Key);
        return order == 0 ? left < right : (order < 0) != _backward;
    }
}

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Reads every byte of a run from the disk, in steps. It checks the checksums, the order of the keys, the filters, the hashes of large
/// values and the counts. It holds a reference to the run until it is disposed.
/// </summary>
internal sealed class RunScrub(Run run) : IDisposable
{
    private readonly EntryCursor _cursor = new(run, backward: false, run.Store.Options.BufferBytes, CacheUse.Bypass);
    private readonly ByteBuffer _previous = new();
    private long _items, _marks, _bytes, _maxVersion;
    private bool _done, _unusable;

    /// <summary>The bytes that were checked, of <see cref="RunInfo.Length"/>.</summary>
    public long BytesPassed => _cursor.BytesPassed;

    /// <summary>Checks a whole run at once.</summary>
    /// <exception cref="RunDamagedException">The run is damaged.</exception>
    public static void Verify(Run run)
    {
        using var scrub = new RunScrub(run);
        scrub.Step(long.MaxValue);
    }

    /// <summary>Checks about this many more bytes, and at least one entry.</summary>
    /// <returns>Whether the whole run has passed.</returns>
    /// <exception cref="RunDamagedException">The run is damaged. The scrub cannot continue after any exception.</exception>
    public bool Step(long bytes)
    {
        if (_unusable) throw new InvalidOperationException("The scrub has failed or was disposed.");
        _unusable = true;
        long start = BytesPassed, expanded = _bytes;
        while (!_done)
        {
            bool first = _items + _marks == 0;
            _done = !(first ? _cursor.Seek(null, inclusive: true) : _cursor.MoveNext());
            if (_done) CheckCounts();
            else CheckEntry(first);
            if (Math.Max(BytesPassed - start, _bytes - expanded) >= bytes) break;
        }

        _unusable = false;
        return _done;
    }

    public void Dispose()
    {
        _unusable = true;
        _cursor.Dispose();
    }

    private void CheckEntry(bool first)
    {
        ReadOnlySpan<byte> key = _cursor.Key;
        EntryHead head = _cursor.Head;
        if (!first && key.SequenceCompareTo(_previous.Span) <= 0) throw run.Damaged(_cursor.BlockOffset, "the keys are out of order");
        if (!KeyFilter.MayContain(_cursor.Filter, KeyFilter.HashOf(key))) throw run.Damaged(_cursor.BlockOffset, "the filter lacks a key");
        if (!run.Info.Bounds.MayContain(key)) throw run.Damaged(_cursor.BlockOffset, "a key is outside the run's bounds");
        if (head.IsLarge && run.Store.Hash(key, _cursor.ReadValue(), head.Version) != _cursor.Hash)
            throw run.Damaged(head.ValueBlock.Offset, "the value does not match its hash");
        _previous.Set(key);
        if (head.IsMark) _marks++;
        else _items++;
        _bytes += key.Length + head.Length;
        _maxVersion = Math.Max(_maxVersion, head.Version);
    }

    private void CheckCounts()
    {
        RunInfo info = run.Info;
        if ((_items, _marks, _bytes, _maxVersion, BytesPassed) != (info.Items, info.Marks, info.Bytes, info.MaxVersion, info.Length))
            throw run.Damaged(0, "the run does not match its description");
    }
}

using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Applies a shard's changes up to a cut to the items of a base. It keeps only the last state of each changed key. If these outgrow its
/// memory, it narrows its range, and the caller replays the rest in another pass.
/// </summary>
/// <remarks>
/// The changes may begin before the base: versions show which of them an item has. So a base may be read from several captures.
/// It only notes that a key was patched, and takes its value from a <see cref="PatchReplay"/>.
/// </remarks>
/// <param name="cut">The cut.</param>
/// <param name="shard">The shard.</param>
/// <param name="range">The wanted keys.</param>
/// <param name="mostBytes">The limit of its memory.</param>
internal sealed class ShardReplay(Cut cut, int shard, KeyRange range, long mostBytes)
{
    private const int EntryBytes = 192, AppendBytes = 48;
    private readonly Dictionary<ReadOnlyMemory<byte>, Entry> _entries = new(KeyComparer.Instance);
    private PatchReplay? _patches;
    private long _revision, _bytes;

    /// <summary>The keys that this pass covers.</summary>
    public KeyRange Range { get; private set; } = range;

    /// <summary>The keys whose values depend on patches.</summary>
    public ReadOnlyMemory<byte>[] Patched =>
        [.. _entries.Where(static pair => pair.Value.Start?.Kind == TailRecord.Patch).Select(static pair => pair.Key)];

    /// <summary>Takes the replay of these keys, and leaves the families that it has given up to the next pass.</summary>
    public void Use(PatchReplay patches)
    {
        _patches = patches;
        if (!patches.Rest.IsEmpty) Range = new KeyRange(Range.From, patches.Rest);
        foreach (ReadOnlyMemory<byte> key in _entries.Keys.Where(key => !Range.Contains(key.Span))) _entries.Remove(key);
    }

    /// <summary>Takes the next change. Repetitions, and changes after the cut, are ignored.</summary>
    public void Add(in Change change)
    {
        if (change.Revision <= _revision || change.Revision > cut.Revisions[shard]) return;
        _revision = change.Revision;
        if (!Range.Contains(change.Key.Span)) return;
        Entry entry = EntryOf(change.Key.Span);
        _bytes -= entry.Bytes;
        if (change.Kind == ChangeKind.Append)
        {
            (entry.Appends ??= []).Add((change.Revision, change.Value.ToArray()));
            entry.Bytes += change.Value.Length + AppendBytes;
        }
        else
        {
            (entry.Start, entry.Appends) = (change with { Key = default, Value = change.Value.ToArray() }, null);
            entry.Bytes = EntryBytes + change.Key.Length + change.Value.Length;
        }

        if ((_bytes += entry.Bytes) > mostBytes && _entries.Count > 1) Narrow();
    }

    /// <summary>Adds the cut's pending operations, after the last change.</summary>
    /// <returns>The changed keys in order.</returns>
    public ReadOnlyMemory<byte>[] Complete()
    {
        long version = cut.Revisions[shard];
        foreach (PendingOperations pending in cut.Pending.Where(pending => pending.Shard == shard))
        {
            if (TransactionCodec.Check(pending.Transaction, out _, out _) is { } problem)
                throw new ArchiveException(ArchiveError.Unsupported,
                    $"The restore point has a transaction that this program cannot read: {problem}. Upgrade it.");
            TransactionReader reader = new(pending.Transaction);
            for (int left = reader.SkipTo(1); left > 0; left--)
            {
                reader.ReadStep(out OperationView step);
                Step own = new(step.Kind, step.Number, step.Value.ToArray(), ++version);
                if (Range.Contains(step.Key)) (EntryOf(step.Key).Pending ??= []).Add(own);
            }
        }

        return SortKeys();
    }

    /// <summary>Returns a key's item at the cut, before the pending operations; null if it has none.</summary>
    /// <param name="key">The key.</param>
    /// <param name="item">Its item in the base; null if it has none.</param>
    public Change? Resolve(ReadOnlyMemory<byte> key, Change? item)
    {
        if (!_entries.TryGetValue(key, out Entry? entry)) return item;
        if (entry.Start?.Kind == TailRecord.Patch) return _patches!.ItemOf(key);
        if (entry.Start is { } start) item = start.Kind == ChangeKind.Delete ? null : start with { Key = key };

        // An append to a missing key is recorded as a put. So this key had expired when the base was read.
        if (item is { } before && entry.Appends?.FindAll(append => append.Revision > before.Revision) is [.., var last] appends)
        {
            PayloadWriter value = new(before.Value.Length + appends.Sum(static append => append.Bytes.Length));
            value.Raw(before.Value.Span);
            foreach ((_, byte[] bytes) in appends) value.Raw(bytes);
            item = before with { Revision = last.Revision, Value = value.Detach() };
        }

        return item;
    }

    /// <summary>Executes the cut's pending operations on the result of <see cref="Resolve"/>.</summary>
    public Change? Execute(ReadOnlyMemory<byte> key, Change? item)
    {
        foreach (Step step in _entries.GetValueOrDefault(key)?.Pending ?? [])
        {
            OneKey stored = new(new Change(shard, ChangeKind.Put, step.Version, key, default, 0), cut.TimeMs) { Item = item };
            OperationView operation = new() { Kind = step.Kind, Number = step.Number, Key = key.Span, Value = step.Value };
            if (OperationTable.Execute(stored, operation, int.MaxValue).Status == OperationStatus.PatchRefused)
                throw new ArchiveException(ArchiveError.Different, "A pending patch does not fit. Restore an earlier time.");
            item = stored.Item;
        }

        return item;
    }

    private Entry EntryOf(ReadOnlySpan<byte> key)
    {
        if (_entries.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out Entry? entry)) return entry;
        _bytes += EntryBytes + key.Length;
        return _entries[key.ToArray()] = new Entry { Bytes = EntryBytes + key.Length };
    }

    private ReadOnlyMemory<byte>[] SortKeys()
    {
        ReadOnlyMemory<byte>[] keys = [.. _entries.Keys];
        keys.AsSpan().Sort(static (left, right) => left.Span.SequenceCompareTo(right.Span));
        return keys;
    }

    private void Narrow()
    {
        ReadOnlyMemory<byte>[] keys = SortKeys();
        for (int i = keys.Length - 1; i > 0 && _bytes > mostBytes / 4 * 3; i--)
        {
            _entries.Remove(keys[i], out Entry? entry);
            (_bytes, Range) = (_bytes - entry!.Bytes, new KeyRange(Range.From, keys[i]));
        }
    }

    private sealed record Step(OperationKind Kind, long Number, byte[] Value, long Version);

    private sealed class Entry
    {
        /// <summary>The key's last put, patch or deletion; null if the base has its start.</summary>
        public Change? Start { get; set; }

        public List<(long Revision, byte[] Bytes)>? Appends { get; set; }

        public List<Step>? Pending { get; set; }

        public long Bytes { get; set; }
    }

    /// <summary>One key for one operation. A lease ends with the cut, because a restored store has none of its holders.</summary>
    /// <param name="empty">The item that a write begins with.</param>
    /// <param name="nowMs">The time of the cut.</param>
    private sealed class OneKey(Change empty, long nowMs) : IStoredKeys
    {
        public Change? Item { get; set; }

        public long Read(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            value = Item.GetValueOrDefault().Value.Span;
            return Item?.Revision ?? 0;
        }

        public long Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Write(value, 0);

        public long Update(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Write(value, Item?.EndMs ?? 0);

        public void ExpireAfter(ReadOnlySpan<byte> key, long timeToLiveMs) => Item = Item!.Value with { EndMs = nowMs + timeToLiveMs };

        public bool HasLease(long lease) => true;

        public void Attach(ReadOnlySpan<byte> key, long lease) => ExpireAfter(key, 0);

        public bool TryKeepLease(long lease, long timeToLiveMs) => true;

        public bool TryAppend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, out long version)
        {
            version = Update(key, [.. Item.GetValueOrDefault().Value.Span, .. value]);
            return true;
        }

        public bool Remove(ReadOnlySpan<byte> key)
        {
            bool existed = Item is not null;
            Item = null;
            return existed;
        }

        private long Write(ReadOnlySpan<byte> value, long endMs) =>
            (Item = empty with { Value = value.ToArray(), EndMs = endMs }).Value.Revision;
    }
}

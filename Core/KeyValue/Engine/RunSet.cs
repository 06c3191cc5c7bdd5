using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// The runs of one shard. A run's <see cref="RunInfo.LastRevision"/> is the log index of its newest checkpoint, which means the same on
/// all replicas. For each index from <see cref="BaseIndex"/> on, the runs that end after it have all later changes and removals.
/// </summary>
/// <remarks>The set owns no reference to its runs; a <see cref="Catalog"/> does.</remarks>
internal sealed class RunSet(StoreFiles files, Run[] runs, long baseIndex, long liveBytes, byte[] highestKey) : StoredItems
{
    // Skipping a mark takes about as long as merging this many bytes. A few skipped marks are not worth a merge of any size.
    private const int BytesPerMark = 64, LeastSkippedMarks = 10_000;

    private readonly KeyGaps _gaps = new();

    /// <summary>Creates the set that a manifest describes.</summary>
    public RunSet(StoreFiles files, ShardRuns shard, Run[] runs)
        : this(files, runs, shard.BaseIndex, shard.LiveBytes, shard.HighestKey)
    {
    }

    /// <summary>The runs, the newest first.</summary>
    public Run[] Runs => runs;

    /// <summary>The index at which the shard was first written, or of its last whole merge. Earlier removals have left no marks.</summary>
    public long BaseIndex => baseIndex;

    /// <summary>The bytes of the shard's keys and values.</summary>
    public long LiveBytes => liveBytes;

    /// <summary>The sums that the runs' live items must have. Set before the shard uses the set.</summary>
    public ItemSums Sums { get; set; }

    /// <inheritdoc/>
    public override byte[] HighestKey => highestKey;

    /// <inheritdoc/>
    public override RunDamagedException? Damage => Array.Find(runs, static run => run.Damage is not null)?.Damage;

    /// <summary>Whether the scans so far, and one more, spend more time on removed keys than a whole merge needs to drop them.</summary>
    public bool HasCostlyMarks =>
        runs.Sum(static run => run.Info.Marks) is > 0 and var marks
        && marks + runs[^1].SkippedMarks >= Math.Max(LeastSkippedMarks, liveBytes / BytesPerMark);

    /// <summary>Estimates the length of a run with only the live items.</summary>
    public long EstimateLiveLength()
    {
        double length = runs.Sum(static run => run.Info.Length), bytes = runs.Sum(static run => run.Info.Bytes);
        return (long)(1.25 * liveBytes * length / Math.Max(1, bytes));
    }

    /// <inheritdoc/>
    public override bool IsDamage(Exception failure) => files.Repairs.IsDamage(failure);

    /// <inheritdoc/>
    public override bool SurelyLacks(ReadOnlySpan<byte> key) => Run.SurelyLack(runs, key);

    /// <inheritdoc/>
    public override Item Find(ReadOnlySpan<byte> key, int mostValueBytes)
    {
        EventLoop.RequireOutside();
        try
        {
            if (Run.Find(runs, key, Math.Max(mostValueBytes, Item.HashBytes)) is not { IsMark: false } found) return Item.Mark(0);
            return found.Value is { } value
                ? new Item { Buffer = value, Length = value.Length, Version = found.Version }
                : Item.Head(found.Version, found.Length, found.Hash!.Value);
        }
        catch (RunDamagedException e)
        {
            files.OnDamaged(e);
            throw;
        }
    }

    /// <inheritdoc/>
    public override StoredCursor Seek(ReadOnlySpan<byte> key, bool inclusive, KeyRange range = default, IRemovedKeys? reader = null) =>
        Start(range.Intersect(new KeyRange(inclusive ? key.ToArray() : After(key), default)), isReverse: false, reader);

    /// <inheritdoc/>
    public override StoredCursor SeekBelow(ReadOnlySpan<byte> bound, KeyRange range = default, IRemovedKeys? reader = null) =>
        Start(range.Intersect(new KeyRange(default, bound.ToArray())), isReverse: true, reader);

    /// <inheritdoc/>
    public override IDisposable Retain() => new Catalog(files, [this], 0);

    private static byte[] After(ReadOnlySpan<byte> key) => [.. key, 0];

    private Cursor Start(KeyRange range, bool isReverse, IRemovedKeys? reader)
    {
        var cursor = new Cursor(files, this, range, isReverse, reader);
        try
        {
            cursor.Move();
            return cursor;
        }
        catch
        {
            cursor.Dispose();
            throw;
        }
    }

    private sealed class Cursor(StoreFiles files, RunSet set, KeyRange range, bool isReverse, IRemovedKeys? reader) : StoredCursor
    {
        // A jump costs more than skipping fewer entries.
        private const int LeastGapEntries = 8;

        private readonly long _revision = reader?.CommonRevision ?? 0;
        private RunCursor? _source;
        private byte[]? _key, _value;

        public override bool IsEnd => _key is null;

        public override Slice Key => Slice.Of(_key!);

        public override int Length => _source!.Length;

        public override long Version => _source!.Version;

        public override Item Item => new() { Buffer = _value ??= ReadValue(), Length = Length, Version = Version };

        public override void Move()
        {
            EventLoop.RequireOutside();
            try
            {
                (_key, _value) = (FindNext(), null);
            }
            catch (RunDamagedException e)
            {
                files.OnDamaged(e);
                throw;
            }
        }

        public override void Dispose() => _source?.Dispose();

        /// <summary>Finds the next key that is not removed, and records the gap before it.</summary>
        private byte[]? FindNext()
        {
            long skipped = 0, revision = 0;
            byte[]? next = null;
            if (_source is null) OpenBeyond(set._gaps.Find((isReverse ? range.To : range.From).Span, isReverse, _revision), ref revision);
            while (_source is not null && _source.MoveNext())
            {
                if ((_source.IsMark ? 0 : reader?.RemovalOf(_source.Key)) is not { } removal)
                {
                    next = _source.Key.ToArray();
                    break;
                }

                if (set._gaps.Find(_source.Key, isBound: false, _revision) is { } gap) OpenBeyond(gap, ref revision);
                else (skipped, revision) = (skipped + 1, Math.Max(revision, removal));
            }

            if (skipped > 0) set.Runs[^1].CountSkipped(skipped);
            if (skipped < LeastGapEntries || revision > _revision) return next;
            (byte[]? low, byte[]? high) = isReverse ? (next, _key) : (_key, next);
            set._gaps.Add(new KeyGap(new KeyRange(low is null ? range.From : After(low), high ?? range.To), revision, skipped));
            return next;
        }

        /// <summary>Opens the part of the range beyond a gap, if any is left.</summary>
        private void OpenBeyond(KeyGap? gap, ref long revision)
        {
            _source?.Dispose();
            _source = null;
            KeyRange rest = range;
            if (gap is not null)
            {
                revision = Math.Max(revision, gap.Revision);
                if ((isReverse ? gap.Range.From : gap.Range.To).IsEmpty) return;
                rest = isReverse ? new KeyRange(range.From, gap.Range.From) : new KeyRange(gap.Range.To, range.To);
            }

            if (!rest.IsEmpty) _source = RunCursor.Within(set.Runs, rest.From, rest.To, isReverse);
        }

        private byte[] ReadValue()
        {
            try
            {
                return _source!.ReadValue().ToArray();
            }
            catch (RunDamagedException e)
            {
                files.OnDamaged(e);
                throw;
            }
        }
    }
}

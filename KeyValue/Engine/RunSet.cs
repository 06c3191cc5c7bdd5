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
    private const int BytesPerMark = 64, LeastSkippedMarks = 100_000;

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

    /// <summary>Whether scans have spent more time on the marks of removed keys than a whole merge needs to drop them.</summary>
    public bool HasCostlyMarks =>
        runs is [.., { SkippedMarks: >= LeastSkippedMarks and var skipped }] && Array.Exists(runs, static run => run.Info.Marks > 0)
        && skipped * BytesPerMark >= runs.Sum(static run => run.Info.Length);

    /// <summary>Estimates the length of a run with only the live items.</summary>
    public long EstimateLiveLength()
    {
        double length = runs.Sum(static run => run.Info.Length), bytes = runs.Sum(static run => run.Info.Bytes);
        return (long)(1.25 * liveBytes * length / Math.Max(1, bytes));
    }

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
    public override StoredCursor Seek(ReadOnlySpan<byte> key, bool inclusive, KeyRange range = default) =>
        Start(RunCursor.Forward(runs, key, inclusive), range);

    /// <inheritdoc/>
    public override StoredCursor SeekBelow(ReadOnlySpan<byte> bound, KeyRange range = default) =>
        Start(RunCursor.Backward(runs, bound), range);

    /// <inheritdoc/>
    public override IDisposable Retain() => new Catalog(files, [this], 0);

    private Cursor Start(RunCursor source, KeyRange range)
    {
        var cursor = new Cursor(files, runs, source, range);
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

    private sealed class Cursor(StoreFiles files, Run[] runs, RunCursor source, KeyRange range) : StoredCursor
    {
        private byte[]? _key, _value;

        public override bool IsEnd => _key is null;

        public override Slice Key => Slice.Of(_key!);

        public override int Length => source.Length;

        public override long Version => source.Version;

        public override Item Item => new() { Buffer = _value ??= ReadValue(), Length = source.Length, Version = source.Version };

        public override void Move()
        {
            EventLoop.RequireOutside();
            try
            {
                long marks = 0;
                bool exists;
                while ((exists = source.MoveNext()) && source.IsMark && range.Contains(source.Key)) marks++;
                if (marks > 0) runs[^1].CountSkipped(marks);
                (_key, _value) = (exists && !source.IsMark ? source.Key.ToArray() : null, null);
            }
            catch (RunDamagedException e)
            {
                files.OnDamaged(e);
                throw;
            }
        }

        public override void Dispose() => source.Dispose();

        private byte[] ReadValue()
        {
            try
            {
                return source.ReadValue().ToArray();
            }
            catch (RunDamagedException e)
            {
                files.OnDamaged(e);
                throw;
            }
        }
    }
}

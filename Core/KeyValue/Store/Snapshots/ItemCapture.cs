using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A snapshot of the keys and values of all shards that a group serves, for backups. Later changes of the store do not affect it. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class ItemCapture
{
    private readonly StoreState _state;
    private readonly KeyValueLimits _limits;

    // Growing a new buffer for each page would cause full collections in the application's process.
    private PayloadWriter? _page;

    internal ItemCapture(StoreState live, ShardStatus[] shards, KeyValueLimits limits)
    {
        (_state, _limits) = (live.Clone(), limits);
        Shards = Array.FindAll(shards, shard => live.Serves(shard.Shard.Value));
        foreach ((Shard shard, byte[] id) in RecordsOf(live, TransactionTable.Prepared)) _awaited.Add(shard.AwaitCommit(id));
        _exact = _awaited.Count > 0 ? live.Clone() : _state;
    }

    /// <summary>The shards that were served.</summary>
    public IReadOnlyList<ShardStatus> Shards { get; }

    internal StatePin? Pin { get; init; }

    /// <summary>Whether reads may wait for the disk.</summary>
    internal bool IsPartial => _state.IsPartial;

    /// <summary>Records that the capture is dropped. Until then it keeps its files, and its values count in the memory budget.</summary>
    internal void Release() => Pin?.Release();

    /// <summary>
    /// Reads items of a shard in key order, each as <c>bytes key  bytes value</c> (see <see cref="KeyValueCodec"/>). Times to live come first: the
    /// key of such an item is <see cref="TimesToLive.Prefix"/> followed by the expiring key, and its value is the remaining milliseconds in decimal
    /// digits.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="after">The last key that was read; empty for the beginning.</param>
    /// <param name="mostBytes">The maximum size in bytes. At least one item is read.</param>
    /// <param name="isEnd">Whether the end of the shard was reached.</param>
    /// <exception cref="ArgumentException">The shard was not served.</exception>
    public byte[] Read(int shard, ReadOnlySpan<byte> after, int mostBytes, out bool isEnd)
    {
        if ((uint)shard >= (uint)_state.Shards.Length || !_state.Serves(shard)) throw new ArgumentException($"Shard {shard} was not served.", nameof(shard));
        ExecuteCommitted();
        PayloadWriter writer = BeginPage();
        Shard source = _state.Shards[shard];
        isEnd = false;
        if (after.IsEmpty || after.StartsWith(TimesToLive.Prefix))
        {
            if (!WriteTimes(writer, source, after, mostBytes)) return EndPage(writer);
            after = default;
        }

        using var scope = new CursorScope();
        ItemCursor cursor = source.Cache.Seek(after, inclusive: after.IsEmpty, scope);
        for (; !cursor.IsEnd && (writer.Length == 0 || writer.Length + cursor.Key.Length + cursor.Length <= mostBytes); cursor.Move())
        {
            if (source.KeySpace.Hides(cursor)) continue;
            writer.Bytes(cursor.Key.Span);
            writer.Bytes(cursor.Value);
        }

        isEnd = cursor.IsEnd;
        return EndPage(writer);
    }

    private PayloadWriter BeginPage() => Atomic.Take(ref _page) ?? new PayloadWriter(4096);

    private byte[] EndPage(PayloadWriter writer)
    {
        byte[] page = writer.ToArray();
        writer.Clear(keepAtMost: 2 << 20);
        _page = writer;
        return page;
    }

    private static bool WriteTimes(PayloadWriter writer, Shard shard, ReadOnlySpan<byte> after, int mostBytes)
    {
        if (shard.Expiry is not { } expiry) return true;
        // In the table, the keys follow the leases, in key order.
        byte[] start = after.IsEmpty ? [ExpiryTable.KeyRecord] : [ExpiryTable.KeyRecord, .. after[TimesToLive.Prefix.Length..]];
        for (CowTree<Expiry>.Cursor cursor = expiry.Seek(start, inclusive: after.IsEmpty); !cursor.IsEnd; cursor.MoveNext())
        {
            ReadOnlySpan<byte> key = cursor.Key.Span[1..];
            if (shard.KeySpace.Read(key, needsValue: false, out _) == 0) continue;
            // A locked key outlives its end. Without a time to live, a restore would keep it forever.
            long left = Math.Max(1, expiry.Left(key) ?? 0);
            if (writer.Length > 0 && writer.Length + key.Length + 32 > mostBytes) return false;
            writer.Bytes([.. TimesToLive.Prefix, .. key]);
            writer.Bytes(System.Text.Encoding.ASCII.GetBytes(left.ToString(System.Globalization.CultureInfo.InvariantCulture)));
        }

        return true;
    }
}

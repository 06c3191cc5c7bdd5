using System.Buffers.Binary;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Writes a snapshot of a store. Shards that never had any data are omitted. The format, version 5 (<c>u</c> and <c>bytes</c> as in
/// <see cref="KeyValueCodec"/>):
/// <code>
/// snapshot = "QKVS"  version(1 byte)  u clusterVersion  bytes shard-function-name  u logTime
///            u sweepShard+1  client sweepAfter (only in a sweep)  u nextSweep  moves  u shardCount  shard*  imports  0xE5
/// moves    = 0x00                                                 all shards are served at epoch 1 and never moved; then no imports follow
///          | 0x01  u gid  u incarnation  bytes table  hash of the table(16 bytes, big-endian)
/// table    = (u id  bytes slot)*                                  the shards that moved; slots: HandoffTable
/// imports  = u count  shard*                                      the received parts of shards that are being imported
/// shard    = u id  u revision  u keyCount  item*  u sessionCount  session*  ends  transactions  seal(16 bytes, big-endian)
/// item     = bytes key  u version  bytes value                    in key order
/// session  = client(16 bytes)  u floor  u latestDeadline  u resultCount  result*         in client order; deadline 0: none
/// result   = u sequence-floor  status(1 byte)  u version  u deadline  [bytes body]       by sequence; with a body: 0x80 is added to the status
/// ends     = u count  [u now  u at]  (bytes record  u end  u other)*                     keys that expire and leases (ExpiryTable); with a count above 0, the shard's own time
/// transactions = u count  (bytes record  bytes content)*                                 transactions over several shards (TransactionTable)
/// </code>
/// Version 6 is a manifest. The items are in files, and only the heads of those that expire are here:
/// <code>
/// snapshot = "QKVS"  0x06  u clusterVersion  bytes catalog  bytes shard-function-name  …         the catalog lists the files
/// shard    = u id  u revision  u keyCount  u bytes  sum of the items' hashes(16 bytes, big-endian)  u sessionCount  …
/// ends     = u count  [u now  u at]  (bytes record  u end  u other  [u version  u length  hash(16 bytes, big-endian)])*
/// </code>
/// From cluster version 8 on, <c>bytes tail</c> precedes each seal: a <see cref="ShardTail"/>, or nothing.
/// Version 4 has neither ends nor transactions, and is written as long as there are none. Version 3 has no cluster version. It is written as long as the
/// cluster version is 1, so that a node with an older program can read it. Older versions are still read: version 2 has no bodies, version 1 also no moves
/// and imports.
/// </summary>
/// <param name="state">The state, which must not change.</param>
/// <param name="shardFunctionName">The cluster's shard function.</param>
/// <param name="self">The group.</param>
/// <param name="pin">Counts the memory that the clone keeps in use, until the view is disposed.</param>
/// <param name="catalog">The list of the files with the items, for a manifest; null to write the items.</param>
internal sealed class StoreSnapshotView(StoreState state, string shardFunctionName, GroupRef self, StatePin? pin, byte[]? catalog = null)
    : ISnapshotView
{
    public const byte Version = 6;
    public const byte WithItems = 5;
    public const byte WithoutEnds = 4;
    public const byte WithoutClusterVersion = 3;
    public const byte EndMark = 0xE5;

    private const int FlushAbove = 64 << 10;

    private readonly bool _hasEnds = catalog is not null || HasEnds(state);
    private readonly bool _hasTails = state.Version >= ClusterFormats.Tails;
    private StoreState? _state = state;

    public static ReadOnlySpan<byte> Magic => "QKVS"u8;

    /// <inheritdoc/>
    public void Dispose()
    {
        _state = null;
        pin?.Release();
    }

    /// <inheritdoc/>
    public void WriteTo(Stream destination, CancellationToken cancellationToken)
    {
        StoreState state = _state ?? throw new ObjectDisposedException(nameof(StoreSnapshotView));
        var writer = new PayloadWriter(2 * FlushAbove);
        bool moves = WriteHeader(writer, state);
        foreach (Shard shard in state.Shards)
        {
            if (!shard.IsUntouched) WriteShard(writer, shard, destination, cancellationToken);
        }

        if (moves) WriteImports(writer, state, destination, cancellationToken);
        writer.Byte(EndMark);
        destination.Write(writer.Written);
    }

    private void WriteShard(PayloadWriter writer, Shard shard, Stream destination, CancellationToken cancellationToken)
    {
        writer.Varint((long)shard.Id.Value);
        writer.Varint(shard.Revision);
        if (catalog is null) WriteItems(writer, shard, destination, cancellationToken);
        else WriteSums(writer, shard);
        WriteSessions(writer, shard, destination, cancellationToken);
        if (_hasEnds)
        {
            WriteEnds(writer, shard, destination, cancellationToken);
            WriteTransactions(writer, shard, destination, cancellationToken);
        }

        if (_hasTails) writer.Bytes(shard.Tail is { } tail ? tail.Encode(withHeads: true) : default);
        BinaryPrimitives.WriteUInt128BigEndian(writer.Reserve(16), shard.Seal);
        if (writer.Length > FlushAbove) Flush(writer, destination, cancellationToken);
    }

    private void WriteImports(PayloadWriter writer, StoreState state, Stream destination, CancellationToken cancellationToken)
    {
        int count = 0;
        foreach (ShardSlot slot in state.Slots) count += slot.Import is null ? 0 : 1;
        writer.Varint((long)count);
        foreach (ShardSlot slot in state.Slots)
        {
            if (slot.Import is { } import) WriteShard(writer, import.Shard, destination, cancellationToken);
        }
    }

    private bool WriteMoves(PayloadWriter writer, StoreState state)
    {
        var table = new PayloadWriter();
        var encoder = new HandoffTable();
        for (int i = 0; i < state.Shards.Length; i++)
        {
            if (HandoffTable.IsInitial(state, i)) continue;
            table.Varint((long)i);
            table.Bytes(encoder.Encode(state, i));
        }

        writer.Byte(table.Length == 0 ? (byte)0 : (byte)1);
        if (table.Length == 0) return false;
        writer.Varint((long)self.Gid);
        writer.Varint(self.Incarnation);
        writer.Bytes(table.Written);
        BinaryPrimitives.WriteUInt128BigEndian(writer.Reserve(16), TableHash(self, table.Written));
        return true;
    }

    /// <summary>The hash that protects the table and the group's identity.</summary>
    public static UInt128 TableHash(GroupRef self, ReadOnlySpan<byte> table) => StrongHash.OfItem(table, [], self.Gid) + (UInt128)self.Incarnation;

    private bool WriteHeader(PayloadWriter writer, StoreState state)
    {
        writer.Raw(Magic);
        byte format = catalog is not null ? Version : _hasEnds ? WithItems : WithoutEnds;
        writer.Byte(state.Version == ClusterFormats.First ? WithoutClusterVersion : format);
        if (state.Version != ClusterFormats.First) writer.Varint((long)state.Version);
        if (catalog is not null) writer.Bytes(catalog);
        writer.Bytes(System.Text.Encoding.UTF8.GetBytes(shardFunctionName));
        writer.Varint(state.TimeMs);
        writer.Varint((long)state.SweepShard + 1);
        if (state.SweepShard >= 0) writer.Client(state.SweepAfter);
        writer.Varint(state.NextSweepMs);
        bool moves = WriteMoves(writer, state);
        int touched = 0;
        foreach (Shard shard in state.Shards) touched += shard.IsUntouched ? 0 : 1;
        writer.Varint((long)touched);
        return moves;
    }

    private static void WriteSums(PayloadWriter writer, Shard shard)
    {
        writer.Varint((long)shard.Keys);
        writer.Varint(shard.Bytes);
        BinaryPrimitives.WriteUInt128BigEndian(writer.Reserve(16), shard.Items.Digest);
    }

    private static void WriteHead(PayloadWriter writer, Shard shard, ReadOnlySpan<byte> key)
    {
        ref readonly Item item = ref shard.Cache.Peek(key);
        writer.Varint(item.Version);
        writer.Varint((long)item.Length);
        BinaryPrimitives.WriteUInt128BigEndian(writer.Reserve(16), item.HashOf(key));
    }

    private static void WriteItems(PayloadWriter writer, Shard shard, Stream destination, CancellationToken cancellationToken)
    {
        writer.Varint((long)shard.Keys);
        using var scope = new CursorScope();
        for (ItemCursor item = shard.Cache.Seek([], inclusive: true, scope); !item.IsEnd; item.Move())
        {
            writer.Bytes(item.Key.Span);
            writer.Varint(item.Version);
            if (item.Length < FlushAbove)
            {
                writer.Bytes(item.Value);
            }
            else
            {
                writer.Varint((long)item.Length);
                Flush(writer, destination, cancellationToken);
                destination.Write(item.Value);
            }

            if (writer.Length > FlushAbove) Flush(writer, destination, cancellationToken);
        }
    }

    private static void WriteSessions(PayloadWriter writer, Shard shard, Stream destination, CancellationToken cancellationToken)
    {
        writer.Varint((long)shard.Sessions.Count);
        for (SessionTable.Cursor cursor = shard.Sessions.SeekAfter(default); !cursor.IsEnd; cursor.MoveNext())
        {
            ref readonly Session session = ref cursor.Session;
            writer.Client(cursor.Client);
            writer.Varint(session.Floor);
            writer.Varint(EncodedDeadline(session.LatestDeadlineMs));
            writer.Varint((long)session.Count);
            foreach (ref readonly CachedResult result in session.Results)
            {
                writer.Varint(result.Sequence - session.Floor);
                writer.Byte(result.EncodedStatus);
                writer.Varint(result.Version);
                writer.Varint(EncodedDeadline(result.DeadlineMs));
                if (result.Body is not null) writer.Bytes(result.Body);
                if (writer.Length > FlushAbove) Flush(writer, destination, cancellationToken);
            }

            if (writer.Length > FlushAbove) Flush(writer, destination, cancellationToken);
        }
    }

    private static bool HasEnds(StoreState state)
    {
        foreach (Shard shard in state.Shards)
            if (shard.Expiry is not null || shard.Transactions is not null) return true;
        foreach (ShardSlot slot in state.Slots)
            if (slot.Import is { Shard: { } shard } && (shard.Expiry is not null || shard.Transactions is not null)) return true;
        return false;
    }

    private void WriteEnds(PayloadWriter writer, Shard shard, Stream destination, CancellationToken cancellationToken)
    {
        writer.Varint((long)(shard.Expiry?.Count ?? 0));
        if (shard.Expiry is not { } expiry) return;
        writer.Varint(expiry.NowMs);
        writer.Varint(expiry.AtMs);
        for (CowTree<Expiry>.Cursor cursor = expiry.Seek([], inclusive: true); !cursor.IsEnd; cursor.MoveNext())
        {
            writer.Bytes(cursor.Key.Span);
            writer.Varint(cursor.Value.EndMs);
            writer.Varint(cursor.Value.Other);
            if (catalog is not null && cursor.Key.Span[0] == ExpiryTable.KeyRecord) WriteHead(writer, shard, cursor.Key.Span[1..]);
            if (writer.Length > FlushAbove) Flush(writer, destination, cancellationToken);
        }
    }

    private static void WriteTransactions(PayloadWriter writer, Shard shard, Stream destination, CancellationToken cancellationToken)
    {
        writer.Varint((long)(shard.Transactions?.Count ?? 0));
        if (shard.Transactions is not { } transactions) return;
        for (CowTree<byte[]>.Cursor cursor = transactions.Seek([], inclusive: true); !cursor.IsEnd; cursor.MoveNext())
        {
            writer.Bytes(cursor.Key.Span);
            writer.Bytes(cursor.Value);
            if (writer.Length > FlushAbove) Flush(writer, destination, cancellationToken);
        }
    }

    private static long EncodedDeadline(long deadlineMs) => deadlineMs == Session.NoDeadline ? 0 : deadlineMs;

    private static void Flush(PayloadWriter writer, Stream destination, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        destination.Write(writer.Written);
        writer.Clear();
    }
}

using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Writes a shard's copy in chunks. The position contains the start of a chunk, so any replica with the same view can continue the copy:
/// <code>
/// chunk    = part*
/// part     = 0x01  bytes key  u version  bytes value                        a key with its value
///          | 0x02  bytes key  u version  u length  bytes value-part         the beginning of a value that spans chunks
///          | 0x03  bytes value-part                                         more of it
///          | 0x04  client  u floor  u latestDeadline  u count  result*      a session; deadline 0: none
///          | 0x05  client  u count  result*                                 more of its results
///          | 0x06  u now  u at                                              the shard's own time, before the first end (ExpiryTable)
///          | 0x07  bytes record  u end  u other                             the end of a key or a lease
///          | 0x08  bytes record  bytes content                              a transaction over several shards (TransactionTable)
///          | 0x09  bytes tail                                               before the first key: a ShardTail without its heads
/// result   = u sequence  status(1 byte)  u version  u deadline  [bytes body]         with a body: 0x80 is added to the status
/// position = nothing                                                        the beginning
///          | 0x01  bytes key                                                after a key
///          | 0x02  bytes key  u offset                                      within its value
///          | 0x03  client                                                   after a client's session; client 0: before the first one
///          | 0x04  client  u sequence                                       within a session, after a result
///          | 0x05  bytes record                                             after an end
///          | 0x06  bytes record                                             after a transaction
/// </code>
/// </summary>
internal static class ShardChunk
{
    public const byte Item = 1, ItemHead = 2, ItemMore = 3, SessionHead = 4, SessionMore = 5, OwnTime = 6, End = 7, Transaction = 8;
    public const byte Tail = 9;
    private const byte AfterKey = 1, InValue = 2, AfterClient = 3, InSession = 4, AfterEnd = 5, AfterTransaction = 6;

    /// <summary>Reads the shard's next chunk.</summary>
    /// <param name="image">The shard, which must not change meanwhile.</param>
    /// <param name="position">The start of the chunk.</param>
    /// <param name="maxBytes">Its maximum length, plus one key and one result.</param>
    /// <param name="next">The start of the next chunk.</param>
    /// <param name="isLast">Whether this is the last one.</param>
    /// <returns>The chunk; null if the position is malformed.</returns>
    public static ReadOnlyMemory<byte>? Read(Shard image, ReadOnlySpan<byte> position, int maxBytes, out byte[] next, out bool isLast)
    {
        next = [];
        isLast = false;
        var reader = new PayloadReader(position);
        byte kind = position.IsEmpty ? (byte)0 : reader.Byte();
        ReadOnlySpan<byte> key = kind is AfterKey or InValue or AfterEnd or AfterTransaction ? reader.Bytes() : default;
        ClientId client = kind is AfterClient or InSession ? reader.Client() : default;
        long offset = kind is InValue or InSession ? reader.Varint() : 0;
        if (kind > AfterTransaction || reader.Failed || (!position.IsEmpty && !reader.AtEnd)) return null;

        var writer = new PayloadWriter(maxBytes + 1024);
        if (position.IsEmpty && image.Tail is { } tail)
        {
            writer.Byte(Tail);
            writer.Bytes(tail.Encode(withHeads: false));
            next = Position(AfterKey, [], -1);
        }

        bool full = false;
        if (kind <= InValue)
        {
            full = WriteItems(writer, image, key, (int)Math.Min(offset, int.MaxValue), kind == InValue, maxBytes, ref next);
            client = default;
        }

        if (!full && kind < AfterEnd) full = WriteSessions(writer, image, client, kind == InSession ? offset : -1, maxBytes, ref next);
        if (!full && kind != AfterTransaction) full = WriteEnds(writer, image, kind == AfterEnd ? key : default, maxBytes, ref next);
        if (!full) full = WriteTransactions(writer, image, kind == AfterTransaction ? key : default, maxBytes, ref next);
        isLast = !full;
        return writer.Detach();
    }

    private static bool WriteItems(PayloadWriter writer, Shard image, ReadOnlySpan<byte> after, int offset, bool within, int maxBytes, ref byte[] next)
    {
        using var scope = new CursorScope();
        ItemCursor cursor = image.Cache.Seek(after, inclusive: within, scope);
        if (within && !cursor.IsEnd && offset <= cursor.Length)
        {
            int rest = cursor.Length - offset;
            int count = Math.Min(rest, Math.Max(1, maxBytes - 16));
            writer.Byte(ItemMore);
            writer.Bytes(cursor.Value.Slice(offset, count));
            next = count < rest ? Position(InValue, cursor.Key.Span, offset + count) : Position(AfterKey, cursor.Key.Span, -1);
            if (count < rest) return true;
            cursor.Move();
        }

        Slice last = default;
        for (; !cursor.IsEnd; cursor.Move())
        {
            long size = 32L + cursor.Key.Length + cursor.Length;
            if (writer.Length + size > maxBytes)
            {
                if (last.Length > 0) next = Position(AfterKey, last.Span, -1);
                if (writer.Length > 0) return true;
                if (size > maxBytes && cursor.Length > 1)
                {
                    int count = Math.Clamp(maxBytes - 32 - cursor.Key.Length, 1, cursor.Length - 1);
                    writer.Byte(ItemHead);
                    writer.Bytes(cursor.Key.Span);
                    writer.Varint(cursor.Version);
                    writer.Varint((long)cursor.Length);
                    writer.Bytes(cursor.Value[..count]);
                    next = Position(InValue, cursor.Key.Span, count);
                    return true;
                }
            }

            writer.Byte(Item);
            writer.Bytes(cursor.Key.Span);
            writer.Varint(cursor.Version);
            writer.Bytes(cursor.Value);
            last = cursor.Key;
        }

        if (last.Length > 0) next = Position(AfterKey, last.Span, -1);
        return false;
    }

    private static bool WriteSessions(PayloadWriter writer, Shard image, ClientId after, long afterSequence, int maxBytes, ref byte[] next)
    {
        if (afterSequence >= 0 && WriteMoreResults(writer, image, after, afterSequence, maxBytes, ref next)) return true;
        for (SessionTable.Cursor cursor = image.Sessions.SeekAfter(after); !cursor.IsEnd; cursor.MoveNext())
        {
            ref readonly Session session = ref cursor.Session;
            if (writer.Length > 0 && writer.Length + 96 > maxBytes) return true;
            writer.Byte(SessionHead);
            writer.Client(cursor.Client);
            writer.Varint(session.Floor);
            writer.Varint(Deadline(session.LatestDeadlineMs));
            if (WriteResults(writer, cursor.Client, session.Results, maxBytes, ref next)) return true;
        }

        return false;
    }

    private static bool WriteMoreResults(PayloadWriter writer, Shard image, ClientId client, long afterSequence, int maxBytes, ref byte[] next)
    {
        ref readonly Session session = ref image.Sessions.Find(client);
        if (Unsafe.IsNullRef(in session)) return false;
        ReadOnlySpan<CachedResult> results = session.Results;
        int first = 0;
        while (first < results.Length && results[first].Sequence <= afterSequence) first++;
        writer.Byte(SessionMore);
        writer.Client(client);
        return WriteResults(writer, client, results[first..], maxBytes, ref next);
    }

    private static bool WriteResults(PayloadWriter writer, ClientId client, ReadOnlySpan<CachedResult> results, int maxBytes, ref byte[] next)
    {
        // At least one, otherwise the copy would make no progress.
        int count = 0;
        for (long size = writer.Length; count < results.Length; count++)
        {
            size += results[count].MaxEncodedBytes;
            if (count > 0 && size > maxBytes) break;
        }

        writer.Varint((long)count);
        foreach (ref readonly CachedResult result in results[..count])
        {
            writer.Varint(result.Sequence);
            writer.Byte(result.EncodedStatus);
            writer.Varint(result.Version);
            writer.Varint(Deadline(result.DeadlineMs));
            if (result.Body is not null) writer.Bytes(result.Body);
        }

        bool more = count < results.Length;
        var position = new PayloadWriter(32);
        position.Byte(more ? InSession : AfterClient);
        position.Client(client);
        if (more) position.Varint(results[count - 1].Sequence);
        next = position.ToArray();
        return more;
    }

    private static byte[] Position(byte kind, ReadOnlySpan<byte> key, long offset)
    {
        var writer = new PayloadWriter(key.Length + 16);
        writer.Byte(kind);
        writer.Bytes(key);
        if (offset >= 0) writer.Varint(offset);
        return writer.ToArray();
    }

    private static bool WriteEnds(PayloadWriter writer, Shard image, ReadOnlySpan<byte> after, int maxBytes, ref byte[] next)
    {
        if (image.Expiry is not { } expiry) return false;
        bool isFirst = after.IsEmpty;
        for (CowTree<Expiry>.Cursor cursor = expiry.Seek(after, inclusive: isFirst); !cursor.IsEnd; cursor.MoveNext(), isFirst = false)
        {
            if (writer.Length > 0 && writer.Length + cursor.Key.Length + 32 > maxBytes) return true;
            if (isFirst)
            {
                writer.Byte(OwnTime);
                writer.Varint(expiry.NowMs);
                writer.Varint(expiry.AtMs);
            }

            writer.Byte(End);
            writer.Bytes(cursor.Key.Span);
            writer.Varint(cursor.Value.EndMs);
            writer.Varint(cursor.Value.Other);
            next = Position(AfterEnd, cursor.Key.Span, -1);
        }

        return false;
    }

    private static bool WriteTransactions(PayloadWriter writer, Shard image, ReadOnlySpan<byte> after, int maxBytes, ref byte[] next)
    {
        if (image.Transactions is not { } transactions) return false;
        for (CowTree<byte[]>.Cursor cursor = transactions.Seek(after, inclusive: after.IsEmpty); !cursor.IsEnd; cursor.MoveNext())
        {
            if (writer.Length > 0 && writer.Length + cursor.Key.Length + cursor.Value.Length + 16 > maxBytes) return true;
            writer.Byte(Transaction);
            writer.Bytes(cursor.Key.Span);
            writer.Bytes(cursor.Value);
            next = Position(AfterTransaction, cursor.Key.Span, -1);
        }

        return false;
    }

    private static long Deadline(long deadlineMs) => deadlineMs == Session.NoDeadline ? 0 : deadlineMs;
}

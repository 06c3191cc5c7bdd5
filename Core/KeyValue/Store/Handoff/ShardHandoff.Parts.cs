namespace Quorleans.KeyValue.Store;

internal sealed partial class ShardHandoff
{
    /// <summary>Limits the memory for a damaged length. The cluster's limit for clients' values is lower.</summary>
    public const int MaxValueBytes = 1 << 26;

    /// <summary>Adds the parts of a chunk (format: <see cref="ShardChunk"/>) to an import, or only validates them.</summary>
    /// <param name="import">The import; null to validate only.</param>
    /// <param name="content">The chunk.</param>
    /// <returns>False if a part does not continue the previous one.</returns>
    private bool TakeParts(ShardImport? import, ReadOnlySpan<byte> content) => TakeParts(import, content, out _);

    private bool TakeParts(ShardImport? import, ReadOnlySpan<byte> content, out int version)
    {
        version = ClusterFormats.First;
        var reader = new PayloadReader(content);
        while (!reader.AtEnd)
        {
            byte kind = reader.Byte();
            if (!TakePart(import, shardFunction, kind, ref reader, ref version)) return false;
            if (kind >= ShardChunk.OwnTime) version = Math.Max(version, ClusterFormats.Expiry);
        }

        return true;
    }

    private static bool TakePart(ShardImport? import, ShardFunction shards, byte kind, ref PayloadReader reader, ref int version)
    {
        bool ok = kind switch
        {
            ShardChunk.Item => TakeItem(import, shards, ref reader),
            ShardChunk.ItemHead => TakeItemHead(import, shards, ref reader),
            ShardChunk.ItemMore => TakeItemMore(import, ref reader),
            ShardChunk.SessionHead => TakeSession(import, ref reader, isHead: true),
            ShardChunk.SessionMore => TakeSession(import, ref reader, isHead: false),
            ShardChunk.OwnTime => TakeTime(import, ref reader),
            ShardChunk.End => TakeEnd(import, ref reader, ref version),
            ShardChunk.Transaction => TakeTransaction(import, ref reader, ref version),
            ShardChunk.Tail => TakeTail(import, ref reader, ref version),
            _ => false,
        };
        return ok && !reader.Failed;
    }

    private string? CheckChunk(ReadOnlySpan<byte> content, out int version) =>
        TakeParts(null, content, out version) ? null : "a part of the chunk ends too early, or is of no kind";

    private static bool TakeTail(ShardImport? import, ref PayloadReader reader, ref int version)
    {
        version = Math.Max(version, ClusterFormats.Tails);
        if (ShardTail.Decode(reader.Bytes()) is not { Count: 0 } tail) return false;
        if (import is not null) import.Shard.Items.Tail = tail;
        return true;
    }

    private static bool TakeTime(ShardImport? import, ref PayloadReader reader)
    {
        long now = reader.Varint(), at = reader.Varint();
        if (!reader.Failed) import?.Shard.KeySpace.ImportTime(now, at);
        return !reader.Failed;
    }

    private static bool TakeEnd(ShardImport? import, ref PayloadReader reader, ref int version)
    {
        ReadOnlySpan<byte> record = reader.Bytes();
        var expiry = new Expiry(reader.Varint(), reader.Varint());
        if (expiry.EndMs == ExpiryTable.Overdue) version = Math.Max(version, ClusterFormats.Holds);
        return !reader.Failed && (import is null || import.Shard.KeySpace.TryImportExpiry(record, expiry));
    }

    private static bool TakeTransaction(ShardImport? import, ref PayloadReader reader, ref int version)
    {
        ReadOnlySpan<byte> record = reader.Bytes(), content = reader.Bytes();
        if (record is [> TransactionTable.Aborted, ..]) version = Math.Max(version, ClusterFormats.Holds);
        return !reader.Failed && (import is null || import.Shard.KeySpace.Locks.OpenTable().TryImport(record, content));
    }

    private static bool TakeItem(ShardImport? import, ShardFunction shards, ref PayloadReader reader)
    {
        if (import is not null) return import.PartKey is null && import.Shard.Items.TryImport(ref reader, shards, import.MayBeEvicted);
        ReadOnlySpan<byte> key = reader.Bytes();
        reader.Varint();
        reader.Bytes();
        return !reader.Failed && !key.IsEmpty;
    }

    private static bool TakeItemHead(ShardImport? import, ShardFunction shards, ref PayloadReader reader)
    {
        ReadOnlySpan<byte> key = reader.Bytes();
        long version = reader.Varint();
        int length = (int)reader.Varint(MaxValueBytes);
        ReadOnlySpan<byte> part = reader.Bytes();
        if (reader.Failed || key.IsEmpty || part.Length >= length) return false;
        if (import is null) return true;
        if (import.PartKey is not null || !import.Shard.Items.Owns(key, shards)) return false;
        import.PartKey = key.ToArray();
        import.PartVersion = version;
        import.PartValue = new byte[length];
        part.CopyTo(import.PartValue);
        import.PartLength = part.Length;
        return true;
    }

    private static bool TakeItemMore(ShardImport? import, ref PayloadReader reader)
    {
        ReadOnlySpan<byte> part = reader.Bytes();
        if (reader.Failed) return false;
        if (import is null) return true;
        if (import.PartKey is not { } key || part.Length > import.PartValue.Length - import.PartLength) return false;
        // A captured view may share the array. It reads only the bytes that existed at the capture.
        part.CopyTo(import.PartValue.AsSpan(import.PartLength));
        import.PartLength += part.Length;
        if (import.PartLength < import.PartValue.Length) return true;
        byte[] value = import.PartValue;
        import.PartKey = null;
        import.PartValue = [];
        import.PartLength = 0;
        return import.Shard.Items.TryImport(key, value, import.PartVersion);
    }

    private static bool TakeSession(ShardImport? import, ref PayloadReader reader, bool isHead)
    {
        if (import?.PartKey is not null) return false;
        ClientId client = reader.Client();
        if (client.IsNone) return false;
        if (isHead)
        {
            long floor = reader.Varint();
            long latest = Deadline(reader.Varint());
            if (reader.Failed || (import is not null && !import.Shard.Sessions.TryImport(client, floor, latest))) return false;
        }

        long count = reader.Varint(int.MaxValue);
        for (long i = 0; i < count; i++)
        {
            long sequence = reader.Varint();
            byte status = reader.Byte();
            var result = new CachedResult(sequence, reader.Varint(), Deadline(reader.Varint()), (OperationStatus)(status & ~CachedResult.BodyFlag));
            bool hasBody = status >= CachedResult.BodyFlag;
            ReadOnlySpan<byte> body = hasBody ? reader.Bytes() : default;
            if (reader.Failed || !CachedResult.IsEncodedStatus(status)) return false;
            if (hasBody && import is not null) result = result with { Body = body.ToArray() };
            if (import is not null && import.Shard.Sessions.ImportResult(client, result) is not null) return false;
        }

        return !reader.Failed;
    }

    private static long Deadline(long encoded) => encoded == 0 ? Session.NoDeadline : encoded;
}

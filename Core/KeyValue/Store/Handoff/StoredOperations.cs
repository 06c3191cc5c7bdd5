using System.Buffers.Binary;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Consecutive operations of an <see cref="OperationBacklog"/> in a run that no manifest names, so a restart deletes it. An item's key is
/// the operation's number in eight big-endian bytes. Its version is one more than the bytes of stored values that the operation uses.
/// </summary>
/// <param name="items">The run. This object keeps a reference to it.</param>
/// <param name="from">The number of the first operation.</param>
/// <param name="to">The number after the last one.</param>
/// <param name="bytes">Their size.</param>
internal sealed class StoredOperations(StoredItems items, long from, long to, long bytes) : IDisposable
{
    private readonly IDisposable _files = items.Retain();

    /// <summary>The number after the last operation.</summary>
    public long To => to;

    /// <summary>The size of the operations.</summary>
    public long Bytes => bytes;

    /// <summary>Returns the key of an operation.</summary>
    public static byte[] KeyOf(long number)
    {
        byte[] key = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, number);
        return key;
    }

    /// <summary>Estimates the size of the operations before a number.</summary>
    public long BytesBefore(long number) => (long)((double)bytes * Math.Max(0, number - from) / (to - from));

    /// <summary>Prepares an answer with the operations from <paramref name="first"/> on. Another thread must run the result once.</summary>
    public Func<ReadOnlyMemory<byte>> Detach(PullAnswer answer, long first, int maxBytes)
    {
        IDisposable files = items.Retain();
        return () =>
        {
            using (files) return Read(first, maxBytes).Into(answer, first).Encode();
        };
    }

    /// <inheritdoc/>
    public void Dispose() => _files.Dispose();

    private Delta Read(long first, int maxBytes)
    {
        byte[] key = KeyOf(first);
        var delta = new Delta(maxBytes, bytes);
        using StoredCursor cursor = items.Seek(key, inclusive: true);
        Invariant.Check(!cursor.IsEnd && cursor.Key.Span.SequenceEqual(key), "a stored operation of an export is missing");
        while (!cursor.IsEnd && delta.TryAdd(cursor.Item.Value, cursor.Version - 1)) cursor.Move();
        return delta;
    }
}

/// <summary>The operations that a checkpoint writes as <see cref="StoredOperations"/>. Any thread may read them.</summary>
/// <param name="Backlog">Their owner, which only the loop may use.</param>
/// <param name="From">The number of the first one.</param>
/// <param name="Operations">The operations.</param>
/// <param name="Bytes">Their size.</param>
internal sealed record UnstoredOperations(OperationBacklog Backlog, long From, RecordedOperation[] Operations, long Bytes);

using System.Runtime.CompilerServices;

namespace Quorleans.Raft.Storage;

/// <summary>
/// The memory of a batch: space for the header, the records, and zeros up to a full page. It is reused for the next batch. Memory far above the usual
/// size is released.
/// </summary>
internal sealed class BatchBuffer
{
    internal const int PageBytes = 4096;
    internal const int MaximumBytes = 512 << 20;
    private const int InitialBytes = PageBytes;
    private const int KeptBytes = 8 << 20;
    private byte[] _array = []; // not pinned: writes go through the page cache, and pinned arrays live until a full collection

    /// <summary>The number of bytes in use, including the header.</summary>
    internal int Position { get; private set; } = BatchHeader.Bytes;

    /// <summary>Whether the batch has no records.</summary>
    internal bool IsEmpty => Position == BatchHeader.Bytes;

    /// <summary>The size of the batch on disk in bytes.</summary>
    internal int PaddedBytes => Pad(Position);

    /// <summary>The space for the header.</summary>
    internal Span<byte> Header => All[..BatchHeader.Bytes];

    /// <summary>The records.</summary>
    internal ReadOnlySpan<byte> Body => All[BatchHeader.Bytes..Position];

    // Allocated on first use, because a log that is only read at start needs no buffer.
    private Span<byte> All
    {
        get
        {
            if (_array.Length == 0) Allocate(InitialBytes);
            return _array;
        }
    }

    internal static int Pad(int bytes) => (bytes + PageBytes - 1) & -PageBytes;

    internal static long Pad(long bytes) => (bytes + PageBytes - 1) & -PageBytes;

    /// <summary>Reserves the next bytes, into which a record is written.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal Span<byte> Take(int bytes)
    {
        if (bytes > _array.Length - Position) Grow(bytes);
        Span<byte> taken = _array.AsSpan(Position, bytes);
        Position += bytes;
        return taken;
    }

    /// <summary>The complete batch as written to disk.</summary>
    internal ReadOnlySpan<byte> Padded()
    {
        int padded = PaddedBytes;
        Span<byte> all = All[..padded];
        all[Position..].Clear();
        return all;
    }

    /// <summary>Removes all records.</summary>
    internal void Reset()
    {
        if (_array.Length > KeptBytes && Position <= KeptBytes / 4) Allocate(InitialBytes);
        Position = BatchHeader.Bytes; // writing the header overwrites all of its bytes
    }

    private void Grow(int bytes)
    {
        long needed = (long)Position + bytes;
        Invariant.Check(needed <= MaximumBytes, $"A log batch of {needed} bytes; ask CanAppend before appending.");
        ReadOnlySpan<byte> old = All[..Position];
        if (needed <= _array.Length) return; // the first use has already allocated enough
        Allocate((int)Math.Max(needed, Math.Min(2L * _array.Length, MaximumBytes)));
        old.CopyTo(_array);
    }

    private void Allocate(int bytes) => _array = GC.AllocateUninitializedArray<byte>(Pad(bytes));
}

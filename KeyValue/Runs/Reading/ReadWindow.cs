using System.Buffers;

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Reads blocks of one run, and reads ahead while they are adjacent. The reads double from one block up to a limit, so a short scan reads
/// little and a long one makes few calls.
/// </summary>
internal sealed class ReadWindow(Run run, int maxBytes, bool backward) : IDisposable
{
    /// <summary>The pool would keep larger arrays for long.</summary>
    private const int MaxPooledBytes = 2 << 20;

    private long _start, _end;

    public byte[] Bytes { get; private set; } = [];

    /// <summary>Reads and checks a block.</summary>
    /// <returns>Its position in <see cref="Bytes"/>, valid until the next call.</returns>
    public int Read(BlockPointer at, BlockKind kind)
    {
        if (at.Offset < _start || at.Offset + at.Length > _end) Move(at);
        int position = (int)(at.Offset - _start);
        run.Check(at, kind, Bytes.AsSpan(position, at.Length));
        return position;
    }

    public void Dispose()
    {
        if (Bytes.Length is > 0 and <= MaxPooledBytes) ArrayPool<byte>.Shared.Return(Bytes);
        Bytes = [];
        _start = _end = 0;
    }

    private void Move(BlockPointer at)
    {
        long end = at.Offset + at.Length;
        long gap = backward ? _start - end : at.Offset - _end;
        // A wider gap consists of large values, which the caller may not want.
        long ahead = gap <= 2L * run.Store.Options.BlockBytes ? Math.Min(maxBytes, 2 * (_end - _start)) : 0;
        long room = backward ? end : run.Info.Length - at.Offset;
        int length = (int)Math.Max(at.Length, Math.Min(ahead, room));
        if (length > Bytes.Length)
        {
            Dispose();
            Bytes = length <= MaxPooledBytes ? ArrayPool<byte>.Shared.Rent(length) : GC.AllocateUninitializedArray<byte>(length);
        }

        long start = backward ? end - length : at.Offset;
        _start = _end = 0;
        run.ReadBytes(start, Bytes.AsSpan(0, length));
        (_start, _end) = (start, start + length);
    }
}

using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Runs;

/// <summary>Bytes in an array that grows and is reused.</summary>
internal sealed class ByteBuffer
{
    private byte[] _bytes = [];

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Span => new(_bytes, 0, Length);

    public void Clear() => Length = 0;

    public void Set(ReadOnlySpan<byte> bytes)
    {
        Length = 0;
        Add(bytes);
    }

    public void Add(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Extend(bytes.Length));

    public void AddUInt16(int number) => BinaryPrimitives.WriteUInt16LittleEndian(Extend(sizeof(ushort)), checked((ushort)number));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void AddNumber(long number)
    {
        int written = Leb128.Write(Extend(Leb128.MaxBytes), (ulong)number);
        Length -= Leb128.MaxBytes - written;
    }

    /// <summary>Adds bytes of any content, for the caller to fill.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Extend(int count)
    {
        if (count > _bytes.Length - Length) Array.Resize(ref _bytes, Math.Max(Length + count, Math.Max(64, 2 * _bytes.Length)));
        Length += count;
        return new Span<byte>(_bytes, Length - count, count);
    }
}

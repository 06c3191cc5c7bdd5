using System.Text;

namespace Quorleans.Raft;

/// <summary>Writes the fields of a message into one growing array.</summary>
internal ref struct MessageWriter(int sizeHint)
{
    private byte[] _buffer = GC.AllocateUninitializedArray<byte>(sizeHint);
    private int _at;

    /// <summary>The number of bytes that <see cref="Number"/> writes.</summary>
    internal static int SizeOf(long value) => Leb128.SizeOf((ulong)value);

    internal void Byte(byte value) => Take(1)[0] = value;

    internal void Flags(bool first, bool second, int number = 0) => Byte((byte)((first ? 1 : 0) | (second ? 2 : 0) | (number << 2)));

    internal void Guid(Guid value) => value.TryWriteBytes(Take(16));

    internal void Ascii(string value) => Encoding.ASCII.GetBytes(value, Take(value.Length));

    internal void Number(long value)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(value);
        int length = Leb128.SizeOf((ulong)value);
        Leb128.Write(Take(length), (ulong)value);
    }

    internal void Bytes(ReadOnlySpan<byte> value)
    {
        Number(value.Length);
        value.CopyTo(Take(value.Length));
    }

    internal readonly byte[] ToArray() => _at == _buffer.Length ? _buffer : _buffer.AsSpan(0, _at).ToArray();

    private Span<byte> Take(int length)
    {
        if (_buffer.Length - _at < length) Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, _at + length));
        Span<byte> span = _buffer.AsSpan(_at, length);
        _at += length;
        return span;
    }
}

using System.Buffers.Binary;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Reads what <see cref="PayloadWriter"/> wrote, from untrusted bytes: every read checks its bounds, allocates nothing, and after
/// the first failure all others fail too. Numbers must be in their shortest form and not above <see cref="long.MaxValue"/>.
/// </summary>
/// <param name="source">The bytes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct PayloadReader(ReadOnlySpan<byte> source)
{
    private readonly ReadOnlySpan<byte> _source = source;
    private int _position;

    /// <summary>The position of the next read.</summary>
    public readonly int Position => _position;

    /// <summary>Whether a read failed.</summary>
    public bool Failed { get; private set; }

    /// <summary>The number of bytes left.</summary>
    public readonly int Remaining => _source.Length - Position;

    /// <summary>Whether all was read, and nothing failed.</summary>
    public readonly bool AtEnd => !Failed && Position == _source.Length;

    /// <summary>Reads one byte; 0 after a failure.</summary>
    public byte Byte()
    {
        if (Failed || Position == _source.Length) return (byte)Fail();
        return _source[_position++];
    }

    /// <summary>Reads a number from 0 to <paramref name="max"/>; 0 after a failure.</summary>
    /// <param name="max">The largest valid number.</param>
    public long Varint(long max = long.MaxValue) =>
        !Failed && Leb128.TryRead(_source, ref _position, out long value) && value <= max ? value : Fail();

    /// <summary>Reads a length and that many bytes: a slice of the source; empty after a failure.</summary>
    public ReadOnlySpan<byte> Bytes()
    {
        long length = Varint(int.MaxValue);
        return Raw((int)length);
    }

    /// <summary>Reads bytes without a length before them.</summary>
    /// <param name="count">The number of bytes.</param>
    public ReadOnlySpan<byte> Raw(int count)
    {
        if (Failed || (uint)count > (uint)Remaining)
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> bytes = _source.Slice(Position, count);
        _position += count;
        return bytes;
    }

    /// <summary>Reads a client id; none after an error.</summary>
    public ClientId Client()
    {
        ReadOnlySpan<byte> bytes = Raw(ClientId.Size);
        return bytes.IsEmpty ? default : ClientId.Read(bytes);
    }

    /// <summary>Reads eight bytes, little-endian; 0 after a failure.</summary>
    internal ulong Fixed() => Raw(sizeof(ulong)) is { IsEmpty: false } bytes ? BinaryPrimitives.ReadUInt64LittleEndian(bytes) : 0;

    /// <summary>Reads an operation's arguments, which <see cref="OperationCodec.Write"/> wrote.</summary>
    /// <param name="info">The operation.</param>
    /// <param name="number">Its number, or 0.</param>
    /// <param name="value">Its bytes, a slice of the source; empty if it takes none.</param>
    /// <returns>Null, or what is wrong with them. The caller checks <see cref="Failed"/>, too.</returns>
    internal string? Arguments(OperationInfo info, out long number, out ReadOnlySpan<byte> value)
    {
        number = 0;
        value = default;
        if (info.Format < KeyValueCodec.UniformVersion)
        {
            if (info.Number is not null) number = Varint();
            if (info.Value is not null) value = Bytes();
            return null;
        }

        ReadOnlySpan<byte> arguments = Bytes();
        if (Failed) return null;
        int numberBytes = info.Number is null ? 0 : sizeof(long);
        if (arguments.Length < numberBytes || (info.Value is null && arguments.Length > numberBytes)) return $"the arguments of {info.Name} have {arguments.Length} bytes";
        if (numberBytes > 0) number = BinaryPrimitives.ReadInt64LittleEndian(arguments);
        value = arguments[numberBytes..];
        return null;
    }

    private long Fail()
    {
        Failed = true;
        return 0;
    }
}

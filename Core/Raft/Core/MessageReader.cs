
namespace Quorleans.Raft;

/// <summary>Reads the fields of a message. After the first invalid field it returns zeros only, and <see cref="Failed"/> is true.</summary>
internal ref struct MessageReader(ReadOnlyMemory<byte> source)
{
    private readonly ReadOnlyMemory<byte> _source = source;
    private int _at;

    internal bool Failed { get; private set; }

    internal readonly bool AtEnd => _at == _source.Length;

    internal readonly int Remaining => _source.Length - _at;

    internal void Fail() => Failed = true;

    internal byte Byte()
    {
        ReadOnlySpan<byte> span = Span(1);
        return span.IsEmpty ? (byte)0 : span[0];
    }

    internal (bool First, bool Second) Flags()
    {
        (bool first, bool second, _) = Flags(mostNumber: 0);
        return (first, second);
    }

    /// <summary>Reads two flags, and a number in the other bits of their byte.</summary>
    internal (bool First, bool Second, int Number) Flags(int mostNumber)
    {
        byte flags = Byte();
        if (flags >> 2 > mostNumber) Failed = true;
        return ((flags & 1) != 0, (flags & 2) != 0, flags >> 2);
    }

    internal Guid Guid()
    {
        ReadOnlySpan<byte> span = Span(16);
        return span.IsEmpty ? default : new Guid(span);
    }

    /// <summary>Reads a number that is not negative.</summary>
    internal long Number()
    {
        if (!Failed && Leb128.TryRead(_source.Span, ref _at, out long value)) return value;
        Failed = true;
        return 0;
    }

    internal int Int()
    {
        long value = Number();
        if (value <= int.MaxValue) return (int)value;
        Failed = true;
        return 0;
    }

    internal ReadOnlyMemory<byte> Bytes()
    {
        int length = Int();
        if (Failed || length > Remaining)
        {
            Failed = true;
            return default;
        }

        ReadOnlyMemory<byte> bytes = _source.Slice(_at, length);
        _at += length;
        return bytes;
    }

    internal ReadOnlySpan<byte> Span(int length)
    {
        if (Failed || length > Remaining)
        {
            Failed = true;
            return [];
        }

        ReadOnlySpan<byte> span = _source.Span.Slice(_at, length);
        _at += length;
        return span;
    }
}

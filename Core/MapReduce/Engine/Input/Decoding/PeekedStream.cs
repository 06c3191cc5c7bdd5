namespace Quorleans.MapReduce.Engine;

/// <summary>A stream that is read once, from its beginning, and whose next bytes can be looked at before.</summary>
internal sealed class PeekedStream(Stream inner) : ReadOnlyStream
{
    private byte[] _seen = [];
    private int _from;
    private int _to;
    private bool _isOver;
    private long _position;

    /// <summary>Whether reading at the end throws <see cref="EndOfStreamException"/>. Peeking never does.</summary>
    public bool ThrowsAtEnd { get; init; }

    /// <summary>The number of bytes read, without those that were only peeked at.</summary>
    public override long Position
    {
        get => _position;
        set => throw new NotSupportedException();
    }

    /// <summary>The next bytes: fewer than asked for only at the stream's end.</summary>
    public ReadOnlySpan<byte> Peek(int bytes)
    {
        if (_to - _from < bytes && !_isOver)
        {
            byte[] more = new byte[bytes];
            _seen.AsSpan(_from, _to - _from).CopyTo(more);
            _to -= _from;
            _from = 0;
            _seen = more;
            _to += inner.ReadAtLeast(more.AsSpan(_to), bytes - _to, throwOnEndOfStream: false);
            _isOver = _to < bytes;
        }

        return _seen.AsSpan(_from, Math.Min(bytes, _to - _from));
    }

    public override int Read(Span<byte> buffer)
    {
        int read;
        if (_from == _to)
        {
            read = _isOver ? 0 : inner.Read(buffer);
        }
        else
        {
            read = Math.Min(buffer.Length, _to - _from);
            _seen.AsSpan(_from, read).CopyTo(buffer);
            _from += read;
        }

        if (read == 0 && ThrowsAtEnd && !buffer.IsEmpty) throw new EndOfStreamException();
        _position += read;
        return read;
    }

    public override int ReadByte()
    {
        int b = _from < _to ? _seen[_from++] : _isOver ? -1 : inner.ReadByte();
        if (b >= 0) _position++;
        else if (ThrowsAtEnd) throw new EndOfStreamException();
        return b;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) inner.Dispose();
        base.Dispose(disposing);
    }
}

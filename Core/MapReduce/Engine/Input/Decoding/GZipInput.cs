using System.IO.Compression;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Decompresses gzip files of one or several members. <see cref="GZipStream"/> takes the end of a truncated file for the end of the data. A member
/// with known content is therefore appended: unless that content comes out last, the file ended too early, or in zeros as tape and block tools append them.
/// </summary>
internal sealed class GZipInput : ReadOnlyStream
{
    private static readonly byte[] Mark = "end of this file"u8.ToArray();
    private static readonly byte[] MarkMember = Compress(Mark);
    private readonly Appended _file;
    private readonly GZipStream _members;

    // The last decompressed bytes, which may be the mark.
    private readonly byte[] _held = new byte[Mark.Length];
    private readonly byte[] _block = new byte[64 * 1024];
    private int _heldBytes;
    private int _from;
    private int _to;
    private bool _isOver;

    public GZipInput(Stream file) => _members = new GZipStream(_file = new Appended(file), CompressionMode.Decompress);

    public override int Read(Span<byte> buffer)
    {
        if (buffer.IsEmpty) return 0;
        while (_from == _to)
        {
            if (_isOver) return 0;
            Fill();
        }

        int read = Math.Min(buffer.Length, _to - _from);
        _block.AsSpan(_from, read).CopyTo(buffer);
        _from += read;
        return read;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _members.Dispose();
        base.Dispose(disposing);
    }

    private void Fill()
    {
        _held.AsSpan(0, _heldBytes).CopyTo(_block);
        int read = _members.Read(_block, _heldBytes, _block.Length - _heldBytes);
        if (read == 0)
        {
            _isOver = true;
            if (_file.EndsInZeros)
            {
                (_from, _to) = (0, _heldBytes);
                return;
            }

            if (_heldBytes < Mark.Length || !_held.AsSpan().SequenceEqual(Mark)) throw new InvalidDataException("the file ends within the compressed data, or something else follows it");
            return;
        }

        int all = _heldBytes + read;
        _heldBytes = Math.Min(all, Mark.Length);
        _block.AsSpan(all - _heldBytes, _heldBytes).CopyTo(_held);
        _from = 0;
        _to = all - _heldBytes;
    }

    private static byte[] Compress(byte[] content)
    {
        using MemoryStream member = new();
        using (GZipStream gzip = new(member, CompressionLevel.Fastest)) gzip.Write(content);
        return member.ToArray();
    }

    /// <summary>
    /// The file and the member behind it. The zeros at the file's end come one by one: they may belong to the last member, whose length has mostly zeros at its end. The member is complete if
    /// decompression ends at one of them.
    /// </summary>
    private sealed class Appended(Stream file) : ReadOnlyStream
    {
        // The block ends with its last byte that is not zero. The zeros before and behind it are only counted.
        private readonly byte[] _block = new byte[64 * 1024];
        private int _from;
        private int _to;
        private long _zeros;
        private int _zerosBehind;
        private bool _isAtEnd;
        private int _appended;

        /// <summary>Whether the last byte that was read is one of the zeros at the file's end.</summary>
        public bool EndsInZeros { get; private set; }

        public override int Read(Span<byte> buffer)
        {
            if (buffer.IsEmpty) return 0;
            while (_from == _to && !_isAtEnd) Fill();
            if (_zeros > 0)
            {
                EndsInZeros = _isAtEnd;
                int zeros = _isAtEnd ? 1 : (int)Math.Min(buffer.Length, _zeros);
                buffer[..zeros].Clear();
                _zeros -= zeros;
                return zeros;
            }

            EndsInZeros = false;
            int read = Math.Min(buffer.Length, _isAtEnd ? MarkMember.Length - _appended : _to - _from);
            if (_isAtEnd)
            {
                MarkMember.AsSpan(_appended, read).CopyTo(buffer);
                _appended += read;
                return read;
            }

            _block.AsSpan(_from, read).CopyTo(buffer);
            _from += read;
            if (_from == _to) (_zeros, _zerosBehind) = (_zerosBehind, 0);
            return read;
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing) file.Dispose();
            base.Dispose(disposing);
        }

        private void Fill()
        {
            int read = file.Read(_block);
            _isAtEnd = read == 0;
            (_from, _to) = (0, _block.AsSpan(0, read).LastIndexOfAnyExcept((byte)0) + 1);
            if (_to == 0) _zeros += read;
            else _zerosBehind = read - _to;
        }
    }
}

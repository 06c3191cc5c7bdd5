using System.IO.Compression;
using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>Writes an output file.</summary>
internal sealed class OutputWriter : IDisposable
{
    // Small enough to stay in a processor's cache together with the pairs that are copied to it.
    private const int BufferBytes = 64 * 1024;

    // .NET writes nothing for an empty text, which gzip reports as a truncated file.
    private static readonly byte[] EmptyGZip = [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0xFF, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    private readonly WorkFiles _files;
    private readonly string _path;
    private readonly OutputFormat _format;
    private readonly JobProgress _progress;
    private readonly SafeFileHandle _file;
    private readonly Stream? _compressor;
    private readonly IoBuffer _memory = new(BufferBytes);
    private byte[] _buffer = [];
    private int _used;

    public OutputWriter(WorkFiles files, string path, OutputFormat format, OutputCompression compression, JobProgress progress)
    {
        _files = files;
        _path = path;
        _format = format;
        _progress = progress;
        _file = files.Create(path);
        _compressor = compression switch
        {
            OutputCompression.GZip => new GZipStream(new CompressedFile(this), CompressionLevel.Fastest),
            OutputCompression.Zstandard => Zstandard(new CompressedFile(this)),
            _ => null,
        };
    }

    /// <summary>The number of records written.</summary>
    public long Records { get; private set; }

    /// <summary>The number of bytes written to the file.</summary>
    public long Bytes { get; private set; }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        long needed = (long)key.Length + value.Length + 2;
        if (needed > _buffer.Length - _used)
        {
            Flush();
            if (needed > _memory.Bytes.Length) _memory.Grow(checked((int)needed), 0);
            _buffer = _memory.Bytes;
        }

        Put(key);
        if (_format == OutputFormat.KeyValueLines) _buffer[_used++] = (byte)' ';
        Put(value);
        if (_format != OutputFormat.Raw) _buffer[_used++] = (byte)'\n';
        Records++;
    }

    /// <summary>Writes the rest of the buffer, and syncs the file if it must survive a power loss.</summary>
    public void Finish(bool durable)
    {
        Flush();
        _compressor?.Dispose();
        if (_compressor is GZipStream && Bytes == 0) WriteToFile(EmptyGZip);
        if (durable) DurableFiles.Sync(_file, _path);
    }

    public void Dispose()
    {
        _file.Dispose();
        _memory.Dispose();
    }

    // Unlike the zstd program, the library writes no checksum by default, and a reader could not notice damage.
    private static ZstdSharp.CompressionStream Zstandard(Stream file)
    {
        ZstdSharp.CompressionStream frames = new(file, leaveOpen: false);
        frames.SetParameter(ZstdSharp.Unsafe.ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
        return frames;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Put(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_buffer.AsSpan(_used));
        _used += bytes.Length;
    }

    private void Flush()
    {
        if (_used == 0) return;
        if (_compressor is null) WriteToFile(_buffer.AsSpan(0, _used));
        else _compressor.Write(_buffer.AsSpan(0, _used));
        _used = 0;
    }

    private void WriteToFile(ReadOnlySpan<byte> bytes)
    {
        _files.Write(_file, _path, bytes, Bytes);
        Bytes += bytes.Length;
        _progress.AddOutput(bytes.Length);
    }

    private sealed class CompressedFile(OutputWriter writer) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override void Write(ReadOnlySpan<byte> buffer) => writer.WriteToFile(buffer);

        public override void Write(byte[] buffer, int offset, int count) => writer.WriteToFile(buffer.AsSpan(offset, count));

        public override void Flush()
        {
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}

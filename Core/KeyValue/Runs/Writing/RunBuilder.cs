using System.Runtime.InteropServices;

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Turns sorted entries into the blocks of one run after another. Each index page is written as soon as it is full, so the builder keeps
/// one data block and one page for each level.
/// </summary>
internal sealed class RunBuilder(FileOutput output, int blockBytes, RunFormat format) : IDisposable
{
    /// <summary>A data block grows until its index entry costs at most this for each key. The filter adds 1.25 bytes.</summary>
    private const int IndexBytesPerKey = 6;

    /// <summary>The usual length of an index entry without its key.</summary>
    private const int PointerBytes = 10;

    /// <summary>The limit of that growth, in block sizes.</summary>
    private const int MaxGrowth = 8;

    private readonly BlockBuilder _data = new();
    private readonly List<BlockBuilder> _levels = [new()];
    private readonly List<uint> _hashes = [];
    private readonly ByteBuffer _lastKey = new(), _separator = new(), _filter = new();
    private readonly BlockCompressor _compressor = new();
    private byte[] _firstKey = [];
    private ulong _salt;
    private long _start, _items, _marks, _bytes, _maxVersion;
    private int _lastBlockBytes;

    public void Begin(ulong salt)
    {
        (_salt, _start) = (salt, output.Position);
        _items = _marks = _bytes = _maxVersion = _lastBlockBytes = 0;
        _levels.RemoveRange(1, _levels.Count - 1);
    }

    public void AddMark(ReadOnlySpan<byte> key, long revision)
    {
        Prepare(key, revision, 0);
        EntryHead.WriteMark(_data.Add(key), revision);
        _marks++;
    }

    public void AddSmall(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version, bool expires)
    {
        Prepare(key, version, value.Length);
        EntryHead.WriteSmall(_data.Add(key), version, expires, value);
        _items++;
    }

    public void AddLarge(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version, bool expires, UInt128 hash)
    {
        Prepare(key, version, value.Length);
        EntryHead.WriteLarge(_data.Add(key), version, expires, value.Length, Compress(BlockKind.Value, value), hash);
        _items++;
    }

    /// <summary>Writes the remaining blocks, and completes the run's description.</summary>
    public RunInfo End(RunInfo info)
    {
        int height = 0;
        if (_data.Count > 0)
        {
            WriteData();
            // A top level with a single entry is not written: that entry refers to the root.
            for (; height == 0 || height < _levels.Count - 1 || _levels[height].Count > 1; height++)
            {
                if (_levels[height].Count > 0) WritePage(height);
            }
        }

        return info with
        {
            Offset = _start, Length = output.Position - _start, Salt = _salt, RootBytes = _lastBlockBytes, Height = height,
            MaxVersion = _maxVersion, Items = _items, Marks = _marks, Bytes = _bytes, Format = format,
            Bounds = format == RunFormat.Plain || height == 0 ? KeyBounds.Unknown : new(_firstKey, KeyBounds.BeginningOf(_lastKey.Span)),
        };
    }

    public void Dispose() => _compressor.Dispose();

    private void Prepare(ReadOnlySpan<byte> key, long version, int valueBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(version);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(key.Length, RunFileWriter.MaxKeyBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(valueBytes, RunFileWriter.MaxValueBytes);
        if (_items + _marks == 0) _firstKey = KeyBounds.BeginningOf(key);
        if (_data.Count == 0) _separator.Set(key);
        else if (key.SequenceCompareTo(_lastKey.Span) <= 0) throw new ArgumentException("The keys of a run must ascend.", nameof(key));
        else if (_data.Size >= blockBytes) EndBlockBefore(key);
        _lastKey.Set(key);
        _hashes.Add(KeyFilter.HashOf(key));
        _bytes += key.Length + valueBytes;
        _maxVersion = Math.Max(_maxVersion, version);
    }

    private void EndBlockBefore(ReadOnlySpan<byte> key)
    {
        // The shortest key that is above the last one and not above this one.
        ReadOnlySpan<byte> separator = key[..(key.CommonPrefixLength(_lastKey.Span) + 1)];
        int shared = separator.CommonPrefixLength(_levels[0].Count > 0 ? _levels[0].FirstKey : _separator.Span);
        if (separator.Length - shared + PointerBytes > IndexBytesPerKey * _data.Count && _data.Size < MaxGrowth * blockBytes) return;
        WriteData();
        _separator.Set(separator);
    }

    private void WriteData()
    {
        BlockPointer block = Compress(BlockKind.Data, _data.Finish());
        _data.Clear();
        AddPointer(0, _separator.Span, block);
    }

    private void AddPointer(int level, ReadOnlySpan<byte> separator, BlockPointer block)
    {
        if (level == _levels.Count) _levels.Add(new BlockBuilder());
        BlockBuilder page = _levels[level];
        ByteBuffer body = page.Add(separator);
        body.AddNumber(block.Offset);
        body.AddNumber(block.Length);
        if (page.Count > 1 && page.Size + KeyFilter.SizeOf(_hashes.Count) >= blockBytes) WritePage(level);
    }

    private void WritePage(int level)
    {
        // A page of the lowest level takes all hashes, so the pages above it get empty filters.
        int filterBytes = KeyFilter.SizeOf(_hashes.Count);
        _filter.Clear();
        _filter.AddUInt16(filterBytes);
        KeyFilter.Fill(_filter.Extend(filterBytes), CollectionsMarshal.AsSpan(_hashes));
        _hashes.Clear();
        BlockBuilder page = _levels[level];
        BlockPointer block = Write(BlockKind.Index, isCompressed: false, _filter.Span, page.Finish());
        AddPointer(level + 1, page.FirstKey, block);
        page.Clear();
    }

    private BlockPointer Compress(BlockKind kind, ReadOnlySpan<byte> content) =>
        format == RunFormat.Compressed && _compressor.TryCompress(content, out ReadOnlySpan<byte> stored)
            ? Write(kind, isCompressed: true, stored, default)
            : Write(kind, isCompressed: false, content, default);

    private BlockPointer Write(BlockKind kind, bool isCompressed, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        long offset = output.Position - _start;
        _lastBlockBytes = output.AppendBlock(kind, isCompressed, BlockFrame.Seed(_salt, offset), first, second);
        return new BlockPointer(offset, _lastBlockBytes);
    }
}

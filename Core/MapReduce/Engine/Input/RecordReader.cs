using System.Buffers;
using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>Reads the records of file parts, one part after the other, into one buffer that grows with the longest record only.</summary>
internal sealed partial class RecordReader(InputReading reading, int maxRecordBytes, CancellationToken cancellation) : IDisposable
{
    private const int InitialBytes = 256 * 1024;
    private readonly int _header = reading.Format is IFramedRecordFormat framed ? framed.HeaderBytes : 0;
    private readonly bool _isText = reading.Content == InputContent.Text;
    private readonly bool _hasLists = reading.Format == RecordFormats.Json;
    private readonly IoBuffer _memory = new(InitialBytes);
    private readonly ArrayBufferWriter<byte> _rewritten = new();

    // The format of the open file: for CSV, one that knows the file's separator.
    private IRecordFormat _format = reading.Format;
    private IFieldFormat? _fields;

    // Null for the format `lines`, in which every line is a valid record, so that it makes no calls for each of them.
    private IFieldFormat? _syntax;
    private byte[] _buffer = [];
    private int _size = InitialBytes;
    private SafeFileHandle? _file;
    private DecodedInput? _decoded;
    private FileRange _range = new("", 0, 0);
    private InputState? _state;
    private long _position;
    private int _from;
    private int _to;
    private int _checked;
    private int _suspectTo;
    private long _earlierBytes;
    private long _invalidBytes;
    private bool _isLast;
    private FieldNames? _names;
    private (int Start, int Bytes) _record;
    private int _openLists;
    private LineNumbers? _lines;
    private long _decodedLines;

    public IRecordFormat Format => _format;

    /// <summary>The offset of the last record.</summary>
    public long Position { get; private set; }

    /// <summary>The number of bytes read so far, as stored on the disk.</summary>
    public long BytesRead { get; private set; }

    /// <summary>The number of invalid bytes in the part's records so far.</summary>
    public long InvalidBytes => _invalidBytes + (_decoded?.InvalidBytes ?? 0);

    /// <summary>The encoding that the part's text has on the disk.</summary>
    public string Encoding => _decoded?.Encoding ?? "utf-8";

    /// <summary>Whether the part is a whole file that is decompressed or converted to UTF-8 while it is read.</summary>
    public bool IsDecoded => _decoded is not null;

    /// <summary>The number of records read so far.</summary>
    public long Records { get; private set; }

    /// <summary>The record with the names of the columns in the part's file; empty if there is none.</summary>
    public byte[] Header => _names?.Header ?? [];

    /// <summary>Moves to the first record of a part.</summary>
    public void Open(FileRange range)
    {
        Close();
        _range = range;
        _from = _to = _checked = _suspectTo = _openLists = 0;
        _invalidBytes = _decodedLines = 0;
        _names = null;
        Use(reading.Format);
        _earlierBytes = BytesRead;
        _isLast = false;
        _position = range.Start;
        try
        {
            _state = range.State ?? InputState.Of(range.Path);
            _file = File.OpenHandle(
                range.Path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, FileOptions.SequentialScan);
            if (range is { State: null, Mark: { } planned } && InputMark.Of(_file, planned.Bytes) != planned)
                throw InputState.Changed(range.Path, "changed or replaced");
            if (range.Start == 0) Begin();

            // Checked last, because a file that is decoded was opened again by its name.
            _state?.Check();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(e);
        }

        if (range.Start == 0)
        {
            if (_format is CsvFormat table) ReadTableHead(table);
            return;
        }

        if (_format is CsvFormat && CopyTableHead() is long firstRow && firstRow >= range.Start)
        {
            _position = firstRow;
            return;
        }

        // A record that begins before the part and ends in it belongs to the part before.
        int skip = (int)Math.Min(_format.LookBehind, range.Start);
        _position -= skip;
        if (skip > 0 && TryTake(1, out _, out int consumed)) Advance(consumed);
    }

    /// <summary>Checks the last record.</summary>
    /// <param name="isShort">Whether it has fewer fields than the header.</param>
    /// <returns>The reason why it is malformed; null if it is not.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public string? CheckRecord(out bool isShort)
    {
        isShort = false;
        if (_syntax is null) return null;
        if (_syntax.Check(_buffer.AsSpan(_record.Start, _record.Bytes), _names, out isShort) is { } problem) return problem;
        bool isCut = isShort && _buffer[_from - 1] != '\n';
        return isCut ? "the last row has fewer fields than the header and no line end: the file is cut off" : null;
    }

    /// <summary>A record with the escapes of its format resolved; valid until the next call.</summary>
    public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record) => _syntax is null ? record : _syntax.Unescape(record, _rewritten);

    /// <summary>A record without the line breaks that have no meaning in its format; valid until the next call.</summary>
    public ReadOnlySpan<byte> JoinLines(ReadOnlySpan<byte> record) => _syntax is null ? record : _syntax.JoinLines(record, _rewritten);

    /// <summary>The line in which the last record or the next one begins, from 1. It may read the file up to there.</summary>
    /// <returns>Null if the file is no text, or if a record is a block of lines.</returns>
    public long? LineAt(long position)
    {
        if (!_isText || _format.HoldsLines) return null;
        if (_decoded is null) return (_lines ??= new LineNumbers(_file!, cancellation)).At(position);
        return 1 + _decodedLines + _buffer.AsSpan(0, (int)(position - _position) + _from).Count((byte)'\n');
    }

    /// <summary>The words " in line N" for a message, or nothing if the line is not known.</summary>
    public string InLine(long position) => LineAt(position) is { } line ? $" in line {line}" : "";

    /// <summary>Splits the last record into the fields of a row.</summary>
    /// <exception cref="InvalidOperationException">The format has no fields.</exception>
    /// <exception cref="FormatException">The record is malformed.</exception>
    public void Split(Row row)
    {
        if (_fields is null) throw new InvalidOperationException("the records of this job have no fields; give it another format, such as --format csv");
        _fields.Split(_buffer.AsSpan(_record.Start, _record.Bytes), _names, row);
    }

    /// <summary>Reads the next record of the part.</summary>
    /// <param name="record">The record; valid until the next call.</param>
    /// <returns>False at the part's end.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool TryRead(out ReadOnlySpan<byte> record)
    {
        bool isThere = TryReadAny(out record);
        while (isThere && _syntax is not null && _syntax.IsBlank(record)) isThere = TryReadAny(out record);
        return isThere;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryReadAny(out ReadOnlySpan<byte> record)
    {
        record = default;
        long owned = _decoded is null ? _range.End - _position : int.MaxValue;
        if (owned <= 0 || !TryTake((int)Math.Min(owned, int.MaxValue), out int bytes, out int consumed))
        {
            if (_decoded is not null) BytesRead = _earlierBytes + _range.Bytes;
            CheckState();
            if (_openLists > 0) throw Malformed($"is cut off: it ends{InLine(_position)}, and its JSON list has no closing bracket");
            return false;
        }

        if (_hasLists) CountLists(bytes, consumed);
        _record = (_from + _header, bytes - _header);
        record = _buffer.AsSpan(_record.Start, _record.Bytes);
        Records++;
        Position = _position;
        if (_from < _suspectTo) _invalidBytes += Utf8Text.CountInvalid(record, out _);
        BytesRead = _decoded is null ? BytesRead + Math.Min(consumed, owned) : _earlierBytes + Math.Min(_decoded.FileBytes, _range.Bytes);
        Advance(consumed);
        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Close();
        _memory.Dispose();
    }

    private void Use(IRecordFormat format)
    {
        _format = format;
        _fields = format as IFieldFormat;
        _syntax = format == RecordFormats.Lines ? null : _fields;
    }

    // The brackets between JSON objects are the only sign that a file was cut between two of them.
    private void CountLists(int from, int to)
    {
        for (int at = from; at < to; at++)
        {
            if (_buffer[_from + at] == '[') _openLists++;
            else if (_buffer[_from + at] == ']' && --_openLists < 0)
                throw Malformed($"closes a JSON list{InLine(_position + at)} that it has not opened; its beginning may be missing");
        }
    }

    private void CheckState()
    {
        try
        {
            // With a state from the plan, the other parts of the file notice a replacement when they are opened.
            _state?.Check(mayBeReplaced: _range.State is not null || _state.IsWhole(_range));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(e);
        }
    }

    private void Close()
    {
        _file?.Dispose();
        _file = null;
        _lines = null;
        _decoded?.Dispose();
        _decoded = null;
    }

    // The first bytes determine how the file is read. They stay in the buffer, because they are mostly the first records as well.
    private void Begin()
    {
        if (reading.Content == InputContent.Raw) return;
        _buffer = _memory.Bytes;
        int read = RandomAccess.Read(_file!, _buffer.AsSpan(0, _size), 0);
        _decoded = DecodedInput.Open(_range.Path, reading, _buffer.AsSpan(0, Math.Min(read, FileSignature.HeadBytes)), out int skip);
        if (_decoded is not null) return;
        _from = skip;
        _position = skip;
        _to = read;
        Check();
    }

    private MapReduceException Malformed(string why) => new(JobFailure.Format, $"the input {_range.Path} {why}");

    private void Advance(int consumed)
    {
        _from += consumed;
        _position += consumed;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryTake(int owned, out int bytes, out int consumed)
    {
        while (true)
        {
            if (_to > _from)
            {
                if (_format.TryRead(_buffer.AsSpan(_from, _to - _from), owned, _isLast, out bytes, out consumed))
                {
                    // A user-defined format that consumes nothing would never end.
                    if (consumed > 0 && consumed <= _to - _from && bytes >= 0 && bytes <= consumed) return true;
                    throw new MapReduceException(JobFailure.UserCode, $"the record format took {bytes} and {consumed} of {_to - _from} bytes at byte {_position} of {_range.Path}");
                }

                if (_isLast) throw EndsWithinRecord();
            }
            else if (_isLast)
            {
                bytes = consumed = 0;
                if (_decoded is null && _position < _range.End) throw new MapReduceException(JobFailure.Input, $"{_range.Path} became shorter while it was read: {_position} bytes instead of {_range.End} or more") { IsLasting = true };
                return false;
            }

            Fill();
        }
    }

    private void Fill()
    {
        cancellation.ThrowIfCancellationRequested();
        if (_from > 0)
        {
            // Decoded text cannot be read again to find the line of an error.
            if (_decoded is not null) _decodedLines += _buffer.AsSpan(0, _from).Count((byte)'\n');
            _buffer.AsSpan(_from, _to - _from).CopyTo(_buffer);
            _to -= _from;
            _checked = Math.Max(0, _checked - _from);
            _suspectTo = Math.Max(0, _suspectTo - _from);
            _from = 0;
        }

        if (_to == _size) Grow();
        _buffer = _memory.Bytes;
        try
        {
            Span<byte> to = _buffer.AsSpan(_to, _size - _to);
            int read = _decoded is null ? RandomAccess.Read(_file!, to, _position + _to) : _decoded.ReadAll(to);
            _to += read;
            _isLast = read == 0;
            Check();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(e);
        }
    }

    // Validates a whole buffer at once, which is fast. Only if that fails, each record in it is checked.
    private void Check()
    {
        if (!_isText || _checked == _to) return;
        if (Utf8Text.IsValid(_buffer.AsSpan(_checked, _to - _checked), out int cut) && (cut == 0 || !_isLast)) _checked = _to - cut;
        else _checked = _suspectTo = _to;
    }

    private void Grow()
    {
        if (_size >= maxRecordBytes) throw TooLong();
        int size = (int)Math.Min(_size * 2L, maxRecordBytes);
        if (size > _memory.Bytes.Length) _memory.Grow(size, _to);
        _size = size;
    }

    private MapReduceException EndsWithinRecord() =>
        new(JobFailure.Input, $"{_range.Path} ends within a record, which begins at byte {_position}{InLine(_position)}");

    private MapReduceException TooLong() => new(
        JobFailure.TooLong,
        $"the record at byte {_position} of {_range.Path}{InLine(_position)} is longer than {maxRecordBytes} bytes, "
        + "the limit for a record; "
        + (_syntax is { HasLinesInRecords: true } || _hasLists ? "a closing quote may be missing; otherwise " : "")
        + "more is allowed by a larger limit or more memory");

    private MapReduceException Unreadable(Exception e) => new(JobFailure.Input, $"the input {_range.Path} cannot be read: {e.Message}", e);
}

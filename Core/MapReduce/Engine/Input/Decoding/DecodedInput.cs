using System.Text;

namespace Quorleans.MapReduce.Engine;

/// <summary>A file that is decompressed or converted to UTF-8 before it is cut into records. It is read sequentially.</summary>
internal sealed class DecodedInput : IDisposable
{
    private const int MostLayers = 3;
    private const int BufferBytes = 128 * 1024;
    private readonly InputReading _reading;
    private readonly string _path;
    private readonly FileStream _file;
    private readonly long _length;
    private readonly InvalidBytes _invalid = new();
    private PeekedStream _bytes;
    private string? _compression;
    private bool _isPlain;

    private DecodedInput(string path, InputReading reading)
    {
        _path = path;
        _reading = reading;
        _file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, BufferBytes, FileOptions.SequentialScan);
        _length = _file.Length;
        _bytes = new PeekedStream(_file);
    }

    /// <summary>The number of bytes read from the disk. Some decompressors close the file at its end.</summary>
    public long FileBytes => _file.CanRead ? _file.Position : _length;

    /// <summary>The number of invalid bytes, for encodings other than UTF-8.</summary>
    public long InvalidBytes => _invalid.Count;

    /// <summary>The original encoding of the text.</summary>
    public string Encoding { get; private set; } = "utf-8";

    /// <summary>Opens a file, unless its records can be cut from the file's raw bytes.</summary>
    /// <param name="path">The file.</param>
    /// <param name="reading">The options for reading it.</param>
    /// <param name="head">Its first bytes, <see cref="FileSignature.HeadBytes"/> unless the file is shorter.</param>
    /// <param name="skip">The length of the byte-order mark, if the result is null.</param>
    /// <exception cref="MapReduceException">Its format is not supported.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static DecodedInput? Open(string path, InputReading reading, ReadOnlySpan<byte> head, out int skip)
    {
        skip = 0;
        if (reading.Content == InputContent.Raw || head.IsEmpty) return null;
        if (FileSignature.OfCompressed(head) is null && (reading.Content == InputContent.Decompressed || IsPlain(path, reading, head)))
        {
            if (reading.Content == InputContent.Text) skip = InputEncodings.OfMark(head)?.Bytes ?? 0;
            return null;
        }

        DecodedInput input = new(path, reading);
        try
        {
            input.Decompress();
            if (reading.Content == InputContent.Text) input.Decode();
            if (!input._isPlain) return input;
            input.Dispose();
            return null;
        }
        catch
        {
            input.Dispose();
            throw;
        }
    }

    /// <summary>Reads until the buffer is full or the text ends.</summary>
    /// <exception cref="MapReduceException">The file is damaged or truncated.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public int ReadAll(Span<byte> buffer) => Guard(buffer, static (bytes, to) => bytes.ReadAtLeast(to, to.Length, throwOnEndOfStream: false));

    /// <inheritdoc/>
    public void Dispose()
    {
        try
        {
            _bytes.Dispose();
        }
#pragma warning disable CA1031 // A decompressor in the middle of damaged data may fail once more; the first failure was reported.
        catch (Exception) when (_compression is not null)
#pragma warning restore CA1031
        {
        }

        _file.Dispose();
    }

    private void Decompress()
    {
        for (int layers = 0; FileSignature.OfCompressed(Peek()) is { } signature; layers++)
        {
            if (layers == MostLayers) throw Refused($"is compressed more than {MostLayers} times");
            _compression ??= signature.Name;

            // Some decompressors begin to read at once.
            Guard([], (bytes, _) =>
            {
                _bytes = new PeekedStream(signature.Open!(bytes, _reading));
                return 0;
            });
        }
    }

    private void Decode()
    {
        if (FileSignature.OfBinary(_path, Peek()) is { } binary) throw Refused($"{(_compression is null ? "is" : "holds")} {binary}, which cannot be read as text; unpack or export it first");
        (string name, int mark) = InputEncodings.OfMark(Peek()) ?? (Unmarked(), 0);
        for (; mark > 0; mark--) _bytes.ReadByte();
        Encoding = name;
        Encoding encoding = InputEncodings.Find(name, _invalid) ?? throw new MapReduceException(JobFailure.Format, $"there is no encoding {name}; name one such as windows-1252, iso-8859-1 or utf-16");
        if (encoding.CodePage != System.Text.Encoding.UTF8.CodePage)
            _bytes = new PeekedStream(System.Text.Encoding.CreateTranscodingStream(_bytes, encoding, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)));
        else
            _isPlain = _compression is null && !ReturnsToLineFeeds.IsNeeded(Peek(), _reading.Format);
        if (ReturnsToLineFeeds.IsNeeded(Peek(), _reading.Format)) _bytes = new PeekedStream(new ReturnsToLineFeeds(_bytes));
    }

    // The encoding of a text without a mark.
    private string Unmarked()
    {
        if (_reading.Encoding is null)
        {
            if (InputEncodings.OfZeros(Peek()) is not { } likely) return "utf-8";
            throw Refused($"has no byte-order mark and looks like {likely}; if it is, add --encoding {likely}, otherwise --encoding utf-8");
        }

        return _reading.IsUtf8 || IsValidUtf8() ? "utf-8" : _reading.Encoding;
    }

    // The most frequent case, decided by the first bytes alone.
    private static bool IsPlain(string path, InputReading reading, ReadOnlySpan<byte> head) => InputEncodings.OfMark(head) switch
    {
        { Name: "utf-8" } => true,
        null => reading.IsUtf8 && (reading.Encoding is not null || InputEncodings.OfZeros(head) is null),
        _ => false,
    } && !ReturnsToLineFeeds.IsNeeded(head, reading.Format) && FileSignature.OfBinary(path, head) is null;

    // Reads the file once more, in most cases only to its first letter that is not ASCII.
    private bool IsValidUtf8()
    {
        // Text in these encodings is mostly valid UTF-8 as well, because it consists of ASCII bytes and zeros.
        if (_reading.Encoding!.StartsWith("utf", StringComparison.OrdinalIgnoreCase) && InputEncodings.OfZeros(Peek()) is not null) return false;
        if (_reading.Encoding.StartsWith("iso-2022", StringComparison.OrdinalIgnoreCase) || _reading.Encoding.StartsWith("hz", StringComparison.OrdinalIgnoreCase)) return false;
        using DecodedInput again = new(_path, _reading);
        again.Decompress();
        return again.Guard([], static (bytes, _) => Utf8Text.IsValid(bytes) ? 1 : 0) == 1;
    }

    private ReadOnlySpan<byte> Peek()
    {
        Guard([], static (bytes, _) => bytes.Peek(FileSignature.HeadBytes).Length);
        return _bytes.Peek(FileSignature.HeadBytes);
    }

    private int Guard(Span<byte> buffer, Reader read)
    {
        try
        {
            return read(_bytes, buffer);
        }
#pragma warning disable CA1031 // Libraries for compressed files throw many kinds of exceptions for damaged data.
        catch (Exception e) when (_compression is not null && (e is EndOfStreamException || e is not (IOException or OutOfMemoryException or MapReduceException or UnauthorizedAccessException)))
#pragma warning restore CA1031
        {
            string why = FileSignature.UnsupportedBecause(e, _reading) ?? "that is truncated or damaged";
            throw new MapReduceException(JobFailure.Format, $"the input {_path} is {_compression} {why}", e);
        }
    }

    private MapReduceException Refused(string why) => new(JobFailure.Format, $"the input {_path} {why}");

    private delegate int Reader(PeekedStream bytes, Span<byte> to);
}

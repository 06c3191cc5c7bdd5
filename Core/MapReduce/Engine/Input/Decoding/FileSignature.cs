using SharpCompress.Compressors;
using SharpCompress.Compressors.BZip2;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace Quorleans.MapReduce.Engine;

/// <summary>The kind of a file according to its first bytes.</summary>
/// <param name="Name">For messages: "a gzip file".</param>
/// <param name="Open">Decompresses the file; null if it is refused.</param>
internal sealed record FileSignature(string Name, Func<Stream, InputReading, Stream>? Open)
{
    /// <summary>The number of first bytes that are examined.</summary>
    public const int HeadBytes = 64 * 1024;

    private const int TarMarkAt = 257;
    private static readonly FileSignature GZip = new("a gzip file", static (file, _) => new GZipInput(file));
    private static readonly FileSignature BZip2 = new("a bzip2 file", static (file, _) => new PaddedMembers(file, OpenBZip2));
    private static readonly FileSignature Xz = new("an xz file", static (file, _) => new PaddedMembers(file, XzMember.Open));
    private static readonly FileSignature Zstandard = new("a Zstandard file", OpenZstandard);

    private static readonly (byte[] Start, string Name)[] Refused =
    [
        ([.. "PK"u8, 3, 4], "a zip archive, an Excel workbook or another zip-based file"),
        ([.. "PK"u8, 5, 6], "an empty zip archive"),
        ([.. "7z"u8, 0xBC, 0xAF, 0x27, 0x1C], "a 7z archive"),
        ([.. "Rar!"u8, 0x1A, 7], "a RAR archive"),
        ([0x04, 0x22, 0x4D, 0x18], "an lz4 file"),
        ([0x89, .. "LZO"u8, 0], "an lzop file"),
        ([.. "LZIP"u8, 1], "an lzip file"),
        ([0x1F, 0x9D], "a file of compress(1)"),
        ([0xFF, 6, 0, 0, .. "sNaPpY"u8], "a Snappy file"),
        ([0xD0, 0xCF, 0x11, 0xE0, 0xA1, 0xB1, 0x1A, 0xE1], "an old Excel or Word file"),
        ([.. "PAR1"u8, 0x15], "a Parquet file"),
        ([.. "Obj"u8, 1], "an Avro file"),
        ([.. "SQLite format 3"u8, 0], "an SQLite database"),
        ([0x89, .. "PNG\r\n"u8, 0x1A], "a PNG image"),
        ([0x7F, .. "ELF"u8], "a program"),
    ];

    private static readonly (string Ending, string Name)[] RefusedEndings = [(".br", "a Brotli file"), (".lzma", "an lzma file")];

    private static ReadOnlySpan<byte> XzMagic => [0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z', 0];

    /// <summary>The compression of a file with these first bytes; null if there is none that can be read.</summary>
    public static FileSignature? OfCompressed(ReadOnlySpan<byte> head)
    {
        if (head.StartsWith((ReadOnlySpan<byte>)[0x1F, 0x8B]) && (head.Length < 4 || (head[2] == 8 && head[3] < 0x20))) return GZip;
        if (head.Length >= 10 && head.StartsWith("BZh"u8) && head[3] is >= (byte)'1' and <= (byte)'9' && (IsBlock(head[4..]) || IsEnd(head[4..]))) return BZip2;
        if (head.StartsWith(XzMagic)) return Xz;

        // A file that is cut off within its signature must not pass as text.
        if (head.Length is > 4 and < 10 && head.StartsWith("BZh"u8) && "1AY&SY"u8.StartsWith(head[4..])) return BZip2;
        if (head.Length > 1 && XzMagic.StartsWith(head)) return Xz;
        if (head is [0x28, 0xB5] or [0x28, 0xB5, 0x2F]) return Zstandard;
        bool isZstandard = head.Length >= 4 && (head.StartsWith((ReadOnlySpan<byte>)[0x28, 0xB5, 0x2F, 0xFD]) || ((head[0] & 0xF0) == 0x50 && head[1..].StartsWith((ReadOnlySpan<byte>)[0x2A, 0x4D, 0x18])));
        return isZstandard ? Zstandard : null;
    }

    /// <summary>The name of a known binary format, if a file has one although text is expected; otherwise null.</summary>
    public static string? OfBinary(string path, ReadOnlySpan<byte> head)
    {
        foreach ((byte[] start, string name) in Refused)
            if (head.StartsWith(start)) return name;
        if (head.Length > TarMarkAt && head[TarMarkAt..].StartsWith("ustar"u8) && head[..TarMarkAt].Contains((byte)0)) return "a tar archive";
        if (head.StartsWith("%PDF-"u8) && head.IndexOfAnyInRange((byte)0x80, (byte)0xFF) >= 0) return "a PDF file";
        foreach ((string ending, string name) in RefusedEndings)
            if (path.EndsWith(ending, StringComparison.OrdinalIgnoreCase) && !Utf8Text.IsValid(head)) return name;
        return null;
    }

    /// <summary>The reason why an intact file cannot be decompressed; null if the exception means that the file is damaged.</summary>
    public static string? UnsupportedBecause(Exception e, InputReading reading) => e switch
    {
        ZstdException { Code: ZSTD_ErrorCode.ZSTD_error_frameParameter_windowTooLarge } =>
            $"whose window (zstd --long) is larger than {1L << (reading.WindowLog - 20)} MiB; a window may be twice as large as --memory",
        ZstdException { Code: ZSTD_ErrorCode.ZSTD_error_dictionary_wrong } =>
            "that needs a dictionary (zstd -D); decompress it first",
        NotSupportedException { Source: "SharpCompress" } =>
            "with a filter that is not supported; decompress it first, or compress it without the filter",
        _ => null,
    };

    private static BZip2Stream OpenBZip2(Stream member) =>
        BZip2Stream.Create(member, CompressionMode.Decompress, decompressConcatenated: false, leaveOpen: true);

    private static DecompressionStream OpenZstandard(Stream file, InputReading reading)
    {
        DecompressionStream frames = new(file, leaveOpen: false);
        frames.SetParameter(ZSTD_dParameter.ZSTD_d_windowLogMax, reading.WindowLog);
        return frames;
    }

    // The digits of pi, and of its square root.
    private static bool IsBlock(ReadOnlySpan<byte> at) => at.StartsWith((ReadOnlySpan<byte>)[0x31, 0x41, 0x59, 0x26, 0x53, 0x59]);

    private static bool IsEnd(ReadOnlySpan<byte> at) => at.StartsWith((ReadOnlySpan<byte>)[0x17, 0x72, 0x45, 0x38, 0x50, 0x90]);
}

using Quorleans.MapReduce.Applications;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>No damage to a compressed file changes its text silently, and an intact file is not called damaged.</summary>
[Slow]
public sealed class DamagedInputTests : IDisposable
{
    private const string Text = "ann,100\nbob,250\n";

    // The output of these commands for the text.
    private static readonly Dictionary<string, string> Files = new()
    {
        ["gzip"] = "H4sIAAAAAAAAA0vMy9MxNDDgSspP0jEyNeACAIEkSgkQAAAA",
        ["bzip2"] = "QlpoOTFBWSZTWROD5G0AAAVZAAAQAARyADABoAAxADAgDCXCRwCCXSb8XckU4UJATg+RtA==",
        ["xz"] = "/Td6WFoAAATm1rRGAgAhARYAAAB0L+WjAQAPYW5uLDEwMApib2IsMjUwCgC9OCNNR414pAABKBDlC2xgH7bzfQEAAAAABFla",
        ["xz -C crc32"] = "/Td6WFoAAAFpIt42AgAhARYAAAB0L+WjAQAPYW5uLDEwMApib2IsMjUwCgCBJEoJAAEkEOlE2cyQQpkNAQAAAAABWVo=",
        ["xz -C sha256"] = "/Td6WFoAAArh+wyhAgAhARYAAAB0L+WjAQAPYW5uLDEwMApib2IsMjUwCgDdWPRQ75BRxjo0In8pUIt4ICECUE1MtJvwu39L6/P+PQAB"
            + "QBBK6kjNGJtLmgEAAAAAClla",
        ["xz --block-size=8"] = "/Td6WFoAAATm1rRGAgAhARYAAAB0L+WjAQAHYW5uLDEwMAoAG8E/BgXnNi0CACEBFgAAAHQv5aMBAAdib2IsMjUwCgCW4D/O/w+J"
            + "KgACIAggCAAAMX5Aa7HEZ/sCAAAAAARZWg==",
        ["xz with the filter 12"] = "/Td6WFoAAATm1rRGAgEMACEBFgBgBGbzAQAPYW5uLDEwMApib2IsMjUwCgC9OCNNR414pAABKBDlC2xgH7bzfQEAAAAABFla",
        ["xz --arm64 --lzma2"] = "/Td6WFoAAATm1rRGAgEKACEBFgB95z8lAQAPYW5uLDEwMApib2IsMjUwCgC9OCNNR414pAABKBDlC2xgH7bzfQEAAAAABFla",
        ["xz --delta --lzma2"] = "/Td6WFoAAATm1rRGAgEDAQAhARZ5IMTuAQAPYQ0AvgX/ANpYDfPKBgP72gC9OCNNR414pAABKBDlC2xgH7bzfQEAAAAABFla",
        ["zstd"] = "KLUv/QRYgQAAYW5uLDEwMApib2IsMjUwCshwJvQ=",
        ["zstd --long=28"] = "KLUv/QSQgQAAYW5uLDEwMApib2IsMjUwCshwJvQ=",
        ["zstd --long=31"] = "KLUv/QSogQAAYW5uLDEwMApib2IsMjUwCshwJvQ=",
    };

    private readonly JobFolder _folder = new();

    public static TheoryData<string> Commands =>
        ["gzip", "bzip2", "xz", "xz -C crc32", "xz -C sha256", "xz --block-size=8", "xz --delta --lzma2", "xz --arm64 --lzma2", "zstd"];

    public void Dispose() => _folder.Dispose();

    // The first ten bytes tell the format. The second member shows that damage there does not end the file early.
    [Theory]
    [MemberData(nameof(Commands))]
    public void ChangedByte_IsAnError_OrLeavesTheTextAsItIs(string command)
    {
        byte[] member = Convert.FromBase64String(Files[command]);
        Assert.Equal(Text + Text, Read([.. member, .. member]));
        for (int at = 10; at < 2 * member.Length; at++)
        {
            byte[] file = [.. member, .. member];
            file[at] ^= (byte)(1 << (at % 8));
            Assert.True(Read(file) is null or Text + Text, $"byte {at}");
        }
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public void FileThatIsCutAnywhere_IsAnError(string command)
    {
        byte[] member = Convert.FromBase64String(Files[command]), file = [.. member, .. member];
        for (int length = command == "bzip2" ? 5 : 2; length < file.Length; length++)
            Assert.True(Read(file[..length]) == (length == member.Length ? Text : null), $"{length} bytes");
    }

    [Fact]
    public void XzFileWithoutOneOfItsBlocks_IsAnError()
    {
        byte[] file = Convert.FromBase64String(Files["xz --block-size=8"]);
        byte[] incomplete = [.. file[..44], .. file[76..]];
        Assert.Null(Read(incomplete));
        Assert.Null(Read([.. incomplete, .. file]));
        Assert.Null(Read([.. file, .. incomplete]));
    }

    [Theory]
    [InlineData("zstd --long=28", 128)]
    [InlineData("zstd --long=31", 1024)]
    public void LongWindow_IsRead_WithHalfAsMuchMemory(string command, long megabytes)
    {
        _folder.Add("a", Convert.FromBase64String(Files[command]));
        JobFolder.Run(_folder.Request(new Sort()) with { MemoryBytes = megabytes << 20, Reducers = 2 });
        Assert.Equal(Text, _folder.OutputText());
    }

    [Theory]
    [InlineData("zstd --long=31", "window (zstd --long) is larger than 256 MiB")]
    [InlineData("xz with the filter 12", "filter that is not supported")]
    public void IntactFileThatCannotBeRead_IsRefusedWithTheReason(string command, string why)
    {
        _folder.Add("a", Convert.FromBase64String(Files[command]));
        MapReduceException error = Assert.Throws<MapReduceException>(() => JobFolder.Run(_folder.Request(new Sort())));
        Assert.Contains(why, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ZstandardOutput_HasAChecksum()
    {
        _folder.Add("a", Text);
        JobFolder.Run(_folder.Request(new Sort()) with { Reducers = 1, Compression = "zstd" });
        byte[] file = File.ReadAllBytes(Path.Combine(_folder.Output, "mr-out-0.zst"));
        file[file.AsSpan().IndexOf("250"u8)] = (byte)'9';
        Assert.Null(Read(file));
    }

    private string? Read(byte[] file)
    {
        string path = _folder.Add("a", file);
        try
        {
            return Records.Text(path);
        }
        catch (MapReduceException e) when (e.Failure == JobFailure.Format && e.Message.Contains(path, StringComparison.Ordinal))
        {
            return null;
        }
    }
}

using System.Text;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>Files with carriage returns as line ends, alone or mixed with line feeds.</summary>
public sealed class LineEndTests : IDisposable
{
    private readonly JobFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("id,item\r1,tea\r2,rum\n")]
    [InlineData("id,item\r1,tea\r2,rum\r\n")]
    [InlineData("id,item\r1,tea\r2,rum\r\n\n")]
    [InlineData("id,item\r1,tea\n2,rum\n")]
    [InlineData("id,item\r1,tea\r\n2,rum")]
    [InlineData("id,item\r\r\n1,tea\r\r\n2,rum\r\r\n")]
    public void Table_ThatBeginsWithReturns_IsRead(string text)
    {
        Assert.Equal(["1,tea", "2,rum"], Read(text, RecordFormats.Csv()));
        Assert.Equal(["id,item", "1,tea", "2,rum"], Read(text, RecordFormats.Csv(header: 0)));
        Assert.Equal(["1\ttea", "2\trum"], Read(text.Replace(',', '\t'), RecordFormats.Tsv()));
    }

    [Theory]
    [InlineData("a\rb\rc\n", "a|b|c")]
    [InlineData("5\" a\rb\rc\r\n", "5\" a|b|c")]
    [InlineData("10%\r100%\ndone\n", "10%\r100%|done")]
    public void Lines_EndAtReturns_IfOnlyTheLastHasALineFeed(string text, string lines) =>
        Assert.Equal(lines.Split('|'), Read(text, RecordFormats.Lines));

    [Theory]
    [InlineData("id,item\n1,tea\r2,rum\n", 1)]
    [InlineData("id,item\n1,\"tea\"\r2,rum\n", 1)]
    [InlineData("item\ntea\rrum\n", 1)]
    [InlineData("1,tea\n2,rum\r3,gin\n", 0)]
    [InlineData("\nid,item\r1,tea\r2,rum\n", 1)]
    public void Table_ThatChangesToReturns_IsRefused_WithTheCause(string text, int header) =>
        IsRefused(text, RecordFormats.Csv(header: header));

    [Fact]
    public void JsonLines_WithMixedLineEnds_AreRefused_WithTheCause() => IsRefused("{}\n{}\r{}\n", RecordFormats.JsonLines);

    [Theory]
    [InlineData("a,b\n1,\"x\ry\"\n")]
    [InlineData("1,\"x\ry\"\n")]
    [InlineData("a\r,b\n1\r,2\n")]
    public void Return_InAValue_EndsNoRow(string text) =>
        Assert.Equal(text.TrimEnd('\n').Split('\n'), Read(text, RecordFormats.Csv(header: 0)));

    private void IsRefused(string text, IRecordFormat format) => Assert.Contains(
        "the line ends are mixed", Assert.Throws<MapReduceException>(() => Read(text, format)).Message, StringComparison.Ordinal);

    private List<string> Read(string text, IRecordFormat format) =>
        Records.Read(_folder.Add("a", text), format, 4, static (_, record) => Encoding.UTF8.GetString(record));
}

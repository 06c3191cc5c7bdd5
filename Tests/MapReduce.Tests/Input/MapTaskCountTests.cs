using System.Text;
using CsCheck;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Tasks;
using Quorleans.MapReduce.Tests.Typed;

namespace Quorleans.MapReduce.Tests.Input;

public sealed class MapTaskCountTests
{
    private static readonly JobDefinition Copy =
        Lambdas.Job(static (string line) => (line, ""), static (_, _, _) => { }).Define() with { Output = OutputFormat.Lines };

    [Fact]
    public void Files_AreNeverPackedIntoFewerTasksThanSlots() =>
        Gen.Select(Gen.OneOf(Gen.Int[0, 2], Gen.Int[0, 100_000]).Array[1, 12], Gen.Int[1, 8]).Sample(static (sizes, slots) =>
        {
            using JobFolder folder = new();
            string[] files = [.. sizes.Select((size, i) => folder.Add($"{i:00}", new string('x', size)))];
            string[] filled = [.. files.Where((_, i) => sizes[i] > 0)];
            IReadOnlyList<InputSplit> splits = InputPlanner.Plan(files, RecordFormats.Lines, slots);
            Assert.Equal(Math.Min(slots, filled.Length), splits.Count);
            Assert.Equal(filled, splits.SelectMany(static split => split.Ranges).Select(static range => range.Path));
        });

    [Theory]
    [InlineData("lines", "", "#")]
    [InlineData("lines", "\uFEFF", "#")]
    [InlineData("csv", "\uFEFFsep=,\na,b\n\n", "\"#\n\",1")]
    [InlineData("tsv", "a\tb\r\n", "#\t1")]
    [InlineData("jsonl", "\n", "{\"a\":\"#\"}")]
    public void Maps_ShareAShortListByItsRecords_WhichKeepTheirOrder(string format, string head, string form) =>
        Gen.Select(Gen.String[Gen.Char['a', 'z'], 0, 40].Array[1, 12].Array[1, 3], Gen.Int[1, 30]).Sample(
            (files, maps) =>
            {
                using JobFolder folder = new();
                string[] texts = [.. files.Select(words => string.Concat(words.Select(word => string.Join(word, form.Split('#')) + "\n")))];
                foreach ((int i, string text) in texts.Index()) folder.Add($"{i}", head + text);
                JobReport report = JobFolder.Run(folder.Request(Copy) with { Format = format, Maps = maps, Reducers = 0 })[0];
                Assert.Equal(Math.Min(maps, files.Sum(static words => words.Length)), report.Maps);
                Assert.Equal(string.Concat(texts), folder.OutputText());
                int[] records = [.. folder.OutputFiles().Select(file => File.ReadAllLines(file).Length / form.Split('\n').Length)];
                Assert.InRange(records.Max() - records.Min(), 0, 1);
            },
            iter: 15);

    [Fact]
    public void Maps_ShareALargerInputByItsBytes_AndLeaveADecodedFileWhole()
    {
        using JobFolder folder = new();
        string text = string.Concat(Enumerable.Range(0, 20_000).Select(static i => $"{i:D60}\n"));
        folder.Add("a", text);
        folder.Add("b", Encoding.Unicode.GetBytes("\uFEFF" + text[..61_000]));
        Assert.Equal(13, JobFolder.Run(folder.Request(Copy) with { Maps = 13, Reducers = 0 })[0].Maps);
        Assert.Equal(text + text[..61_000], folder.OutputText());
    }

    [Fact]
    public void Maps_ShareKeysOfTheStore()
    {
        using JobFolder folder = new();
        folder.Add("a", "\u0003\0\0\0a\t1\u0003\0\0\0b\t2\u0003\0\0\0c\t3");
        JobRequest request = folder.Request(Copy with { Input = StoreRecordFormat.Instance }) with { Maps = 3, Reducers = 0 };
        Assert.Equal(3, JobFolder.Run(request)[0].Maps);
        Assert.Equal(["a\t1", "b\t2", "c\t3"], folder.Lines);
    }
}

using System.IO.Compression;
using Quorleans.MapReduce.Applications;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.MapReduce.Tests.Tasks;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>Arguments and types that do not fit the input give an error, in one process and on a cluster.</summary>
public sealed class ArgumentTests : IDisposable
{
    private readonly JobFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("sort", "by=prise", "jsonl", "{\"price\":2}\n{}\n", "no record has the column \"prise\"; the first one, in line 1 of")]
    [InlineData("sort", "by=price", "json", "{\"data\":[{\"price\":2}]}", "has data")]
    [InlineData("sort", "by=2:number", null, "a,2\nb,1\n", "has 1 field; check --format")]
    [InlineData("sort", "by=3", "csv", "a,b\n1,2\n", "there is no column \"3\"; there are a, b")]
    [InlineData("sort", "by=a", "csv", "a,a\n1,2\n", "several fields have the name \"a\"")]
    [InlineData("sort", "by=a", "jsonl", "{\"a\":1}\n{\"a\":1,\"a\":2}\n", "several fields have the name \"a\"")]
    [InlineData("sort", "record=2", "lines", "b\na\n", "contradicts the format")]
    [InlineData("sort", "record=2", "fixed:4", "b\na\n", "needs the argument record=4")]
    [InlineData("sort", "unique=true", "fixed:4", "b\na\n", "needs the argument record=4")]
    [InlineData("sort", "unique=true", "csv", "a,b\n1,2\n", "would lose the header")]
    [InlineData("grep", "pattern=a\nb", null, "a\nb\n", "has a line break")]
    public void ArgumentThatDoesNotFitTheInput_IsAnError(string application, string argument, string? format, string text, string why)
    {
        _folder.Add("a", text);
        (string, string) given = (argument.Split('=')[0], argument.Split('=')[1]);
        Assert.Contains(
            why, Fails(_folder.Request(ApplicationLoader.Load(application), given) with { Format = format }), StringComparison.Ordinal);
        Assert.Contains(
            why, FailsOnACluster(TaskDriver.SpecOf(_folder, application, given) with { Format = format }), StringComparison.Ordinal);
    }

    [Fact]
    public void PropertyThatFewRecordsHave_IsFoundInAnyCase_AndTheOthersAreReported()
    {
        _folder.Add("a", "{\"n\":1}\n{}\n");
        _folder.Add("b", "{\"Price\":9}\n{\"price\":2}\n");
        JobReport report = JobFolder.Run(_folder.Request(new Sort(), ("by", "PRICE:number")) with { Format = "jsonl", SplitBytes = 5 })[0];
        Assert.Equal(["{\"n\":1}", "{}", "{\"price\":2}", "{\"Price\":9}"], _folder.Lines);
        Assert.Equal(2, report.Counters["records without column PRICE, which is taken as empty"]);
    }

    [Theory]
    [InlineData("key", "3:1", "abcd\nabc\n", "records that end before the key")]
    [InlineData("by", "1:number", "1.000\n0.125\n", "values in column 1 that are no numbers and come first")]
    [InlineData("by", "1:number", "1.000\n1234.567\n", "values in column 1 that are no numbers and come first")]
    public void RecordWithoutAUsableKey_IsReported(string name, string value, string text, string counter)
    {
        _folder.Add("a", text);
        JobRequest request = _folder.Request(new Sort(), name == "by" ? [(name, value), ("decimal", "comma")] : [(name, value)]);
        Assert.Equal(KeyValuePair.Create(counter, 1L), Assert.Single(JobFolder.Run(request)[0].Counters));
    }

    [Fact]
    public void NumberWithTheUnicodeMinusSign_IsNegative()
    {
        _folder.Add("a", "+1\n\u22122\n-3\n");
        JobFolder.Run(_folder.Request(new Sort(), ("by", "1:number")));
        Assert.Equal(["-3", "\u22122", "+1"], _folder.Lines);
    }

    [Fact]
    public void OptionsWithoutAnEffect_AreRefused()
    {
        _folder.Add("a", "x\n");
        Assert.Throws<JobArgumentException>(() => _folder.Request(new Sort(), ("decimal", "comma")));
        Assert.Contains("needs --format csv", Fails(_folder.Request(new WordCount()) with { Header = 3 }), StringComparison.Ordinal);
        JobSpec ofStore = TaskDriver.SpecOf(_folder, "wordcount") with { Inputs = ["kv:a"], Format = "jsonl" };
        Assert.Contains("not to kv: inputs", FailsOnACluster(ofStore), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("true", "x 2 ")]
    [InlineData("false", "x 1 a")]
    public void FilesOfOneName_AreIndexed_OnlyWhenTheUserChoosesHow(string paths, string expected)
    {
        Directory.CreateDirectory(Path.Combine(_folder.Inputs, "old"));
        string[] files = [_folder.Add("a", "x"), _folder.Add("old/a", "x")];
        Assert.Contains("--arg paths=true", Fails(_folder.Request(new InvertedIndex()) with { Inputs = files }), StringComparison.Ordinal);
        JobFolder.Run(_folder.Request(new InvertedIndex(), ("paths", paths)) with { Inputs = files });
        Assert.StartsWith(expected, Assert.Single(_folder.Lines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("id,day\n1,01.02.2026\n", "may begin with the day")]
    [InlineData("id,day\n1,\n", "it is empty")]
    [InlineData("id,day,Day\n1,2026-01-02,2026-01-03\n", "several fields fit Day")]
    public void TypedRecord_ThatWouldBeAGuess_IsAnError(string text, string why)
    {
        _folder.Add("a", text);
        string message = Fails(_folder.Request(Visits()));
        Assert.Contains("line 2, ", message, StringComparison.Ordinal);
        Assert.Contains(why, message, StringComparison.Ordinal);
    }

    [Fact]
    public void TypedRecord_PrefersTheFieldWithItsOwnSpelling()
    {
        _folder.Add("a", "_id,id,day\n9,1,2026-01-02\n");
        JobFolder.Run(_folder.Request(Visits()));
        Assert.Equal(["1 2"], _folder.Lines);
    }

    [Fact]
    public void Samples_ReadCompressedText_AndRefuseWhatTheyWouldMisread()
    {
        using MemoryStream packed = new();
        using (GZipStream gzip = new(packed, CompressionLevel.Fastest)) gzip.Write("word"u8);
        _folder.Add("a", packed.ToArray());
        JobFolder.Run(_folder.Request(new Samples.InvertedIndex.InvertedIndex()));
        Assert.Equal(["word 1 a"], _folder.Lines);
        _folder.Add("a", [.. "a long word: caf"u8, 0xE9, (byte)'\n']);
        JobRequest[] ofText =
        [
            _folder.Request(new Samples.InvertedIndex.InvertedIndex()), _folder.Request(new Samples.WordCount.WordCount()),
            _folder.Request(new Samples.TopWords.TopWords()), _folder.Request(new Samples.DistributedGrep.DistributedGrep(), ("text", "é")),
        ];
        Assert.All(ofText, request =>
            Assert.Contains("not valid UTF-8", Fails(request with { Overwrite = true }), StringComparison.Ordinal));
        JobRequest sort = _folder.Request(new Samples.FixedRecordSort.FixedRecordSort()) with { Format = "lines", Overwrite = true };
        Assert.Contains("17 bytes instead of 100", Fails(sort), StringComparison.Ordinal);
    }

    private static string Fails(JobRequest request) => Assert.Throws<MapReduceException>(() => JobFolder.Run(request)).Message;

    private string FailsOnACluster(JobSpec spec)
    {
        using TaskDriver driver = new(_folder, spec);
        TaskId task = new(0, TaskKind.Plan, 0);
        TaskOutcome plan =
            driver.Run(new TaskOrder { Spec = spec, Task = task, Attempt = new AttemptId(1, 1), Plan = new PlanOrder([], 2) });
        return (plan.Failure ?? driver.RunMap(0, plan.Plan!.File, 0).Failure)?.Message ?? "";
    }

    private static JobDefinition Visits() => new TypedJob<Visit, int, int>
    {
        Name = "visits", Input = RecordFormats.Csv(), Mapper = static () => new Days(), Reducer = static () => new Days(),
    }.Define();

    private sealed record Visit(int Id, DateOnly Day);

    private sealed class Days : IMapper<Visit, int, int>, IReducer<int, int>
    {
        public void Map(Visit record, IMapContext<int, int> context) => context.Emit(record.Id, record.Day.Day);

        public void Reduce(int key, IEnumerable<int> values, IReduceContext context) => context.Write(key, values.Single());
    }
}

using System.IO.Compression;
using System.Text;
using Quorleans.MapReduce.Applications;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.MapReduce.Tests.Tasks;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>A malformed record is an error with its file and line, or is skipped and reported on request.</summary>
public sealed class MalformedInputTests : IDisposable
{
    private const string Head = "id,name,size\n";
    private readonly JobFolder _folder = new();

    // The format, the text, the line of its only bad record, a part of the message, and the number of good records.
    public static TheoryData<string, string, int, string, int> BadRecords => new()
    {
        { "csv", Head + "1,\"Big Al,30\n2,Rod,10\n3,Bar,20\n4,\"Pipe, long\",5\n5,Nut,1\n", 2, "is not closed", 4 },
        { "csv", Head + "1,Al,30\n2,\"Rod,10\n3,Bar,20\n", 3, "is not closed", 2 },
        { "csv", Head + "1,\"Big Al,30\n2,Rod,10\"\n3,Bar,20\n", 2, "a closing quote is missing", 1 },
        { "csv", Head + "1,\"Big\" Al,30\n2,Rod,10\n", 2, "text follows the closing quote", 1 },
        { "csv", Head + "1,\"a \\\"b,2,c\\\" d\",30\n2,Rod,10\n", 2, "backslash", 1 },
        { "csv", Head + "1,\"5\\\"\",30\n2,\"Rod\",10\n", 2, "backslash", 1 },
        { "csv", Head + "1,\"a\\\",b\"\n2,Rod,10\n", 2, "backslash", 1 },
        { "csv", Head + "1,\"two\nlines\",3\n2,Main Street,5,40\n", 4, "4 fields, but the header has 3", 1 },
        { "csv", Head + "1,Rod,10\n2,Smith, John,\n", 3, "4 fields, but the header has 3", 1 },
        { "csv", Head + "1,Rod,10\n" + Head + "2,Bar,20\n", 3, "repeats the header", 2 },
        { "csv", Head + "1,Rod,10\n2,Ba", 3, "cut off", 1 },
        { "tsv", "id\tname\n1\ta\tb\n2\tc\n", 2, "3 fields, but the header has 2", 1 },
        { "jsonl", "{\"id\":1}\n{\"id\":2}{\"id\":3}\n{\"id\":4}\n", 2, "more follows", 2 },
        { "jsonl", "{\"id\":1}\n{\"id\":2},\n", 2, "more follows", 1 },
        { "jsonl", "{\"id\":1}\n\n{\"id\":\"cu", 3, "is no JSON", 1 },
        { "json", "[\n{\"id\":1},\n{\"id\":2,\n\"x\":tru},\n{\"id\":3}]", 3, "is no JSON in its line 2", 2 },
        { "json", "[{\"id\":1},\nnull, {\"id\":2}]", 2, "no JSON object", 2 },
    };

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(BadRecords))]
    public void BadRecord_FailsEveryApplication_WithFileAndLine(string format, string text, int line, string why, int good)
    {
        string path = _folder.Add("a", text);
        JobRequest[] requests =
        [
            _folder.Request(new WordCount()), _folder.Request(new InvertedIndex()), _folder.Request(new Grep(), ("pattern", "x")),
            _folder.Request(new Sort(), ("by", "id:number")), _folder.Request(new Sort(), ("by", "0")),
            _folder.Request(new Samples.WordCount.WordCount()),
            _folder.Request(new ProgramApplication(), (ProgramApplication.ReducerArgument, "cat")),
        ];
        foreach (JobRequest request in requests.Select(request => request with { Format = format, Reducers = 2, SplitBytes = 10 }))
        {
            MapReduceException error = Assert.Throws<MapReduceException>(() => JobFolder.Run(request));
            Assert.Equal(JobFailure.Format, error.Failure);
            AssertNames(error.Message, path, line, why);
            _folder.AssertNothingIsLeft();
        }

        JobReport report = JobFolder.Run(requests[3] with { Format = format, Reducers = 1, MaxBadRecords = 1 })[0];
        Assert.Equal((1, good), (report.BadRecords, report.Records));
        AssertNames(Assert.Single(report.BadRecordPlaces), path, line, why);
    }

    [Theory]
    [MemberData(nameof(BadRecords))]
    public void BadRecord_FailsTheJobOfACluster_OrIsCounted(string format, string text, int line, string why, int good)
    {
        string path = _folder.Add("a", text);
        JobSpec spec = TaskDriver.SpecOf(_folder, "wordcount") with { Format = format, SplitBytes = 10 };
        TaskFailure failure = Assert.Single(MapOutcomes(spec), static map => map.Failure is not null).Failure!;
        Assert.Equal(TaskFailureKind.Job, failure.Kind);
        AssertNames(failure.Message, path, line, why);
        MapOutcome[] maps = [.. MapOutcomes(spec with { Id = "again", MaxBadRecords = 1 }).Select(static map => map.Map!)];
        Assert.Equal((1, good), (maps.Sum(static map => map.BadRecords), maps.Sum(static map => map.Records)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Line_IsRight_FarIntoAFile(bool isCompressed)
    {
        byte[] text = Encoding.UTF8.GetBytes(Head + string.Concat(Enumerable.Repeat("1,\"two\nlines\",3\n", 100_000)) + "1,2,3,4\n");
        using MemoryStream packed = new();
        using (GZipStream gzip = new(packed, CompressionLevel.Fastest)) gzip.Write(text);
        string path = _folder.Add("a", isCompressed ? packed.ToArray() : text);
        JobRequest request = _folder.Request(new WordCount()) with { Format = "csv", SplitBytes = 500_000 };
        AssertNames(Assert.Throws<MapReduceException>(() => JobFolder.Run(request)).Message, path, 200_002, "4 fields");
    }

    [Theory]
    [InlineData("json", 1, "[\n{\"n\":2},\n{\"n\":1},\n", "it ends in line 4, and its JSON list has no closing bracket")]
    [InlineData("json", 1, "[{\"n\":2}", "it ends in line 1")]
    [InlineData("json", 1, "{\"n\":2},\n{\"n\":1}\n]", "closes a JSON list in line 3")]
    [InlineData("json", 1, "[\n{\"n\":2},\n{\"n\"", "ends within a record, which begins at byte 11 in line 3")]
    [InlineData("csv", 1, "\n\"a,b\n1,2\n", "malformed header in line 2")]
    [InlineData("csv", 5, "a,b\n1,2\n", "ends before line 5")]
    [InlineData("csv", 0, "1,5;2,5\n3,5;4,5\n", "--separator")]
    public void MalformedFile_FailsTheJob_AlsoWhenRecordsMayBeSkipped(string format, int header, string text, string why)
    {
        string path = _folder.Add("a", text);
        JobRequest request = _folder.Request(new WordCount()) with { Format = format, Header = header, MaxBadRecords = 100 };
        string message = Assert.Throws<MapReduceException>(() => JobFolder.Run(request)).Message;
        Assert.Contains(path, message, StringComparison.Ordinal);
        Assert.Contains(why, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a,b\n1,x;\"y\n2,z|\"\n", 1, "1/x;\"y 2/z|\"")]
    [InlineData("a;b\n1;x,\"y\n2;z\"\n", 1, "1/x,\"y 2/z\"")]
    [InlineData("a\";b\n1;2\n", 1, "1/2")]
    [InlineData("a,b\n|,;\n,\n", 1, "|/;")]
    [InlineData("a,b\n1,\"C:\\\"\n", 1, "1/C:\\")]
    [InlineData("a,b\r\r\n1,\"x\"\r\r\n2,y\r\r\n", 1, "1/x 2/y")]
    [InlineData("a,b\n1,x,\n2,y,\n", 1, "1/x/ 2/y/")]
    [InlineData("a,b\n \"1\" , \"x\" \n", 1, "1/x")]
    [InlineData("1;x,y\n2;z\n", 0, "1/x,y 2/z")]
    [InlineData("sep=;\n1;x,y\n", 0, "1/x,y")]
    [InlineData("a long title\nanother one\na,b\n1,2\n", 3, "1/2")]
    public void UnusualCsv_HasItsFields_WhereverItIsSplit(string text, int header, string expected)
    {
        string path = _folder.Add("a", text);
        foreach (int splitBytes in (int[])[1, 5, 1000])
        {
            Assert.Equal(expected.Split(' '), Records.Read(path, RecordFormats.Csv(header: header), splitBytes, static (reader, _) =>
            {
                Row row = new();
                reader.Split(row);
                return string.Join('/', Enumerable.Range(0, row.Count).Select(i => row[i]));
            }));
        }
    }

    [Fact]
    public void ShortRows_AreReported()
    {
        _folder.Add("a", Head + "1,Rod\n2,Bar,20\n3\n");
        JobReport report = JobFolder.Run(_folder.Request(new WordCount()) with { Format = "csv", MaxBadRecords = 1 })[0];
        Assert.Equal((3, 2), (report.Records, report.Counters["rows with fewer fields than the header"]));
    }

    [Theory]
    [InlineData("json")]
    [InlineData("jsonl")]
    public void JsonEscapes_AreTheirCharacters_InApplicationsAndSamples(string format)
    {
        const string record = "{\"t\": \"x caf\\u00e9 noir\\nthanks \\\\n \\ud840\\udc00 \\ud83d\"}";
        _folder.Add("a", record + "\n");
        string[] words = ["café", "n", "noir", "t", "thanks", "x", "\U00020000"];
        Assert.Equal(words.Select(static word => $"{word} 1"), Run(new WordCount()));
        Assert.Equal(words.Select(static word => $"{word} 1"), Run(new Samples.TopWords.TopWords()));
        Assert.Equal(words.Select(static word => $"{word} 1 a"), Run(new InvertedIndex()));
        Assert.Equal(words.Select(static word => $"{word} 1 a"), Run(new Samples.InvertedIndex.InvertedIndex()));
        Assert.Subset(Run(new Samples.WordCount.WordCount()).ToHashSet(), new HashSet<string> { "café 1", "noir 1", "thanks 1" });
        Assert.EndsWith(record, Assert.Single(Run(new Grep(), ("pattern", "café"))), StringComparison.Ordinal);
        Assert.EndsWith(
            record, Assert.Single(Run(new Samples.DistributedGrep.DistributedGrep(), ("text", "café"))), StringComparison.Ordinal);
        Assert.Empty(Run(new Grep(), ("pattern", "nthanks")));

        string[] Run(IMapReduceApplication application, params (string, string)[] arguments)
        {
            JobFolder.Run(_folder.Request(application, arguments) with { Format = format, Reducers = 1, Overwrite = true });
            return _folder.Lines;
        }
    }

    [Fact]
    public void DoubledQuotes_AreOneQuote_ForGrep()
    {
        string path = _folder.Add("a", "a,b\n\"\",\"say \"\"hi\"\"\"\n");
        JobFolder.Run(_folder.Request(new Grep(), ("pattern", "\"\",\"say \"hi\"\"")) with { Format = "csv" });
        Assert.Equal([$"{path}:4 \"\",\"say \"\"hi\"\"\""], _folder.Lines);
    }

    private List<TaskOutcome> MapOutcomes(JobSpec spec)
    {
        using TaskDriver driver = new(_folder, spec);
        PlanOutcome plan = driver.Plan();
        return [.. Enumerable.Range(0, plan.Maps).Select(i => driver.RunMap(0, plan.File, i))];
    }

    private static void AssertNames(string message, string path, int line, string why) =>
        Assert.All([path, $"line {line}, the record", why], part => Assert.Contains(part, message, StringComparison.Ordinal));
}

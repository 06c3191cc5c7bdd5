using System.IO.Compression;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests;

/// <summary>User code that does not come back, and jobs without reducers.</summary>
public sealed class LocalRunnerTests : IDisposable
{
    private readonly JobFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public void TaskWithoutProgress_FailsTheJob_AndItsRecordIsNamed()
    {
        string path = _folder.Add("a", "good\nbad\n");
        using ManualResetEventSlim end = new();
        JobRequest request = _folder.Request(JobDefinition.Create("stuck", () => new Stuck(end, null))) with { TaskTimeout = TimeSpan.FromSeconds(3) };
        string message = Assert.Throws<MapReduceException>(() => JobFolder.Run(request)).Message;
        end.Set();
        Assert.Contains($"no progress for 3 s, at the record at byte 5 of {path}", message, StringComparison.Ordinal);
        _folder.AssertNothingIsLeft();
    }

    [Fact]
    public void Cancellation_LeavesAMapperThatDoesNotListen()
    {
        _folder.Add("a", "good\nbad\n");
        using ManualResetEventSlim end = new();
        using CancellationTokenSource cancellation = new();
        LocalRunner runner = new(new JobProgress());
        Assert.ThrowsAny<OperationCanceledException>(() => runner.Run(_folder.Request(JobDefinition.Create("stuck", () => new Stuck(end, cancellation))), cancellation.Token));
        Assert.True(runner.HasLeftThreads);
        _folder.AssertNothingIsLeft();
        end.Set();
    }

    [Fact]
    public void Application_IsTestedInThreeLines()
    {
        JobResult result = JobRunner.Run(new Applications.Grep(), ["one", "two two", "three"], ("pattern", "two"));
        Assert.Equal("two two", Assert.Single(result.Lines)[^7..]);
        Assert.Equal(1, result.Counters["matches"]);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(3, 3)]
    [InlineData(130, 100)]
    public void NoReducers_WriteTypedPairsAsText_InInputOrder(int splits, int files)
    {
        int[] numbers = [.. Enumerable.Range(1000, splits * 4).Reverse()];
        _folder.Add("a", string.Concat(numbers.Select(static number => $"{number}\n")));
        JobReport report = JobFolder.Run(_folder.Request(Halves.Job with { TotalOrder = true }) with { Reducers = 0, SplitBytes = 20 })[0];
        Assert.Equal(numbers.Select(static number => $"{number / 2} {number}"), _folder.Lines);
        Assert.Equal((splits, files, numbers.Length), (report.Maps, _folder.OutputFiles().Length, (int)report.OutputRecords));
        _folder.AssertOnlyOutputIsLeft();
    }

    [Fact]
    public void NoReducers_InAChain_SkipBadRecords_AndCompressTheLastOutput()
    {
        _folder.Add("a", "9\n-1\n4\n");
        JobDefinition first = Halves.Job with { Reducers = 0, Output = OutputFormat.Lines };
        JobFolder.Run(_folder.Request(first, Halves.Job) with { Reducers = 0, MaxBadRecords = 1, Compression = "gzip" });
        using FileStream file = File.OpenRead(Path.Combine(_folder.Output, "mr-out-0.gz"));
        using StreamReader text = new(new GZipStream(file, CompressionMode.Decompress));
        Assert.Equal("24 49\n12 24\n", text.ReadToEnd());
    }

    [Fact]
    public void NoReducers_AreRefused_IfTheNextJobReadsTheOutputOfAReducer()
    {
        _folder.Add("a", "1\n");
        JobRequest request = _folder.Request(Halves.Job, Halves.Job) with { Reducers = 0 };
        string message = Assert.Throws<MapReduceException>(() => JobFolder.Run(request)).Message;
        Assert.Contains("the next job reads", message, StringComparison.Ordinal);
        _folder.AssertNothingIsLeft();
    }

    private sealed class Halves : IMapper<string, long, long>
    {
        public static JobDefinition Job { get; } = new TypedJob<string, long, long>
        {
            Name = "halves",
            Mapper = static () => new Halves(),
            Combiner = static () => throw new InvalidOperationException("the combiner is used"),
            Reducer = static () => throw new InvalidOperationException("the reducer is used"),
        }.Define();

        public void Map(string record, IMapContext<long, long> context)
        {
            long number = long.Parse(record);
            context.Emit(number / 2, number);
            ArgumentOutOfRangeException.ThrowIfNegative(number);
        }
    }

    private sealed class Stuck(ManualResetEventSlim end, CancellationTokenSource? cancellation) : IUtf8Mapper
    {
        public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
        {
            if (!record.SequenceEqual("bad"u8)) return;
            cancellation?.Cancel();
            end.Wait();
        }
    }
}

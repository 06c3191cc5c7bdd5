using System.Diagnostics;
using System.Text.Json;
using Quorleans.Client.Tests.Fakes;
using Quorleans.MapReduce;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

public sealed class MapReduceCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();
    private readonly string _root = Path.Combine(Path.GetTempPath(), $"quorleans-mr-{Guid.NewGuid():n}");

    public MapReduceCommandTests()
    {
        Directory.CreateDirectory(Path.Combine(_root, "in"));
        File.WriteAllText(In("a.txt"), "one two two\nthree three three\n");
    }

    public void Dispose()
    {
        _client.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public async Task WordCount_RunsWithoutACluster()
    {
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "wordcount", "--reducers", "1"));
        Assert.Equal("one 1\nthree 3\ntwo 2\n", File.ReadAllText(Path.Combine(Out, "mr-out-0")));
        Assert.Contains("6 pairs, 3 keys", _client.Out, StringComparison.Ordinal);
        Assert.Empty(_client.Cluster.Connects);
        AssertNothingTemporary(Out);
    }

    [Fact]
    public async Task Json_IsOneObjectPerJob()
    {
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "grep", "--arg", "pattern=two", "--json"));
        JsonElement line = Assert.Single(_client.JsonLines());
        Assert.Equal((1, 1), (line.GetProperty("outputRecords").GetInt32(), line.GetProperty("counters").GetProperty("matches").GetInt32()));
        Assert.Equal(
            ["job", "output", "inputFiles", "inputBytes", "skippedInputs", "records", "badRecords", "pairs", "groups", "outputRecords", "outputBytes", "seconds", "counters"],
            line.EnumerateObject().Select(static field => field.Name));
    }

    [Fact]
    public async Task ExistingOutput_IsRefused_OrOverwritten_IfAJobMadeIt()
    {
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "wordcount"));
        Assert.Equal(ExitCode.Error, await RunAsync("--app", "wordcount"));
        Assert.Contains("exists", _client.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "wordcount", "--overwrite"));

        string mine = Path.Combine(Out, "notes.md");
        File.WriteAllText(mine, "");
        Assert.Equal(ExitCode.Error, await RunAsync("--app", "wordcount", "--overwrite"));
        Assert.Contains(mine, _client.Error, StringComparison.Ordinal);
        Assert.True(File.Exists(mine));
        AssertNothingTemporary(Out);
    }

    [Theory]
    [InlineData("--output-file", "640")]
    [InlineData("--output", "750")]
    public async Task AnOutput_HasTheUsualMode_AndKeepsAnotherWhenItIsReplaced(string option, string mode)
    {
        string output = Path.Combine(_root, "counts"), usual = option == "--output" ? Path.GetDirectoryName(In("a.txt"))! : In("a.txt");
        string[] run = ["mr", "run", "--local", "--input", In("a.txt"), option, output, "--app", "wordcount", "--overwrite"];
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(run));
        Assert.Equal(FileModes.Of(usual), FileModes.Of(output));
        FileModes.Set(output, mode);
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(run));
        Assert.Equal(mode, FileModes.Of(output));
    }

    [Fact]
    public async Task OneFile_HasTheWholeOutput()
    {
        string file = Path.Combine(_root, "counts.txt");
        string[] run = ["mr", "run", "--local", "--input", In("a.txt"), "--output-file", file, "--app", "wordcount"];
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(run));
        Assert.Equal(["one 1", "three 3", "two 2"], File.ReadAllLines(file).Order(StringComparer.Ordinal));
        Assert.Contains($"output: {file}", _client.Out, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Error, await _client.RunAsync(run));
        Assert.Contains("add --overwrite", _client.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Ok, await _client.RunAsync([.. run, "--overwrite"]));

        // Never an input.
        Assert.Equal(ExitCode.Error, await _client.RunAsync("mr", "run", "--local", "--input", In("*"), "--output-file", In("a.txt"), "--app", "wordcount", "--overwrite"));
        Assert.Contains("it is an input of the job", _client.Error, StringComparison.Ordinal);
        Assert.Equal([file, Path.Combine(_root, "in")], Directory.EnumerateFileSystemEntries(_root).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task OneFile_DoesNotReplaceAPipe()
    {
        if (!OperatingSystem.IsLinux()) return;
        string pipe = Path.Combine(_root, "pipe");
        using (Process make = Process.Start("mkfifo", [pipe])) await make.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("mr", "run", "--local", "--input", In("a.txt"), "--output-file", pipe, "--app", "wordcount", "--overwrite"));
        Assert.Contains($"{pipe} is a pipe", _client.Error, StringComparison.Ordinal);
        AssertNothingTemporary(pipe);
    }

    [Fact]
    public async Task StandardOutput_HasTheOutputAlone_AndProgramsMayMakeIt()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(
            "mr", "run", "--local", "--mapper", "tr ' ' '\\n'", "--reducer", "uniq -c | awk '{ print $2, $1 }'", "--input", In("a.txt"), "--output-file", "-", "--reducers", "1"));
        Assert.Equal("one 1\nthree 3\ntwo 2\n", _client.Out);
        Assert.Contains("6 pairs", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task NoReducers_WriteTheLinesOfAProgram_InInputOrder()
    {
        File.WriteAllText(In("a.txt"), "z\t1\na\t\n\nm\t2\t3\n");
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(
            "mr", "run", "--local", "--mapper", "cat", "--reducers", "0", "--input", In("a.txt"), "--output-file", "-"));
        Assert.Equal("z\t1\na\t\n\nm\t2\t3\n", _client.Out);
        Assert.Contains("4 pairs -> 4 records", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SortOfNumbersAsText_HasANoteBesideItsOutput()
    {
        File.WriteAllText(In("a.txt"), "9\n10\n");
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(
            "mr", "run", "--local", "--app", "sort", "--input", In("a.txt"), "--output-file", "-"));
        Assert.Equal("10\n9\n", _client.Out);
        Assert.Contains("--arg by=0:number", _client.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--output x", "name an application with --app")]
    [InlineData("--app wordcount", "--output-file")]
    [InlineData("--app wordcount --output x --output-file y", "name either")]
    [InlineData("--app wordcount --mapper cat --output x", "--app cannot be combined with --mapper")]
    [InlineData("--app wordcount --output x --task-timeout 0", "from 1 to 86400")]
    public async Task OptionsThatDoNotGoTogether_AreRefused(string options, string message)
    {
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(["mr", "run", "--local", "--input", In("a.txt"), .. options.Split(' ')]));
        Assert.Contains(message, _client.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--app nope", "there is no application 'nope'")]
    [InlineData("--app missing.dll", "does not exist")]
    [InlineData("--app grep", "needs the argument pattern")]
    [InlineData("--app sort --arg recrd=100", "knows no argument recrd")]
    [InlineData("--app sort --arg record=x", "must be a whole number")]
    [InlineData("--app grep --arg pattern=( --arg regex=true", "no regular expression")]
    [InlineData("--app wordcount --arg x", "NAME=VALUE")]
    [InlineData("--app wordcount --reducers -1", "--reducers")]
    [InlineData("--app wordcount --reducers 0", "wordcount cannot run with 0 reducers")]
    [InlineData("--app index --reducers 0", "index cannot run with 0 reducers")]
    [InlineData("--app sort --reducers 0", "sort cannot run with 0 reducers")]
    [InlineData("--mapper cat --reducer cat --reducers 0", "--reducer cannot be combined with --reducers 0")]
    [InlineData("--app wordcount --encoding nope", "there is no encoding 'nope'")]
    [InlineData("--app wordcount --format xml", "there is no format xml")]
    [InlineData("--app wordcount --separator ;", "--format csv")]
    [InlineData("--app sort --arg by=a:nubmer", "COLUMN[:number]")]
    public async Task WrongUsage_Ends2_AndLeavesNothing(string options, string message)
    {
        Assert.Equal(ExitCode.Usage, await RunAsync(options.Split(' ')));
        Assert.Contains(message, _client.Error, StringComparison.Ordinal);
        AssertNothingTemporary();
    }

    [Fact]
    public async Task Summary_SaysWhatWasNotRead()
    {
        Directory.CreateDirectory(In("below"));
        File.WriteAllText(In("_draft"), "four\n");
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("mr", "run", "--local", "--app", "wordcount", "--input", In(""), "--output", Out));
        Assert.Contains("1 file,", _client.Out, StringComparison.Ordinal);
        Assert.Contains($"not read: 1, names that begin with . or _, such as {In("_draft")}", _client.Out, StringComparison.Ordinal);
        Assert.Contains("not read: 1, subfolders, which --recursive reads", _client.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task InputOptions_ReachTheJob()
    {
        File.WriteAllBytes(In("a.txt"), [.. "n;v\n"u8, .. "caf"u8, 0xE9, .. ";2\nx;10\n"u8]);
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "sort", "--format", "csv", "--separator", ";", "--encoding", "windows-1252", "--arg", "by=v:number", "--reducers", "12", "--compress", "gzip", "--plain-names"));
        Assert.True(File.Exists(Path.Combine(Out, "mr-out-0.gz")));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("mr", "run", "--local", "--app", "wordcount", "--input", Path.Combine(Out, "*"), "--output", Path.Combine(_root, "words"), "--reducers", "1"));
        Assert.Equal("café 1\nn 1\nv 1\nx 1\n", File.ReadAllText(Path.Combine(_root, "words", "mr-out-0")));
    }

    [Theory]
    [InlineData("csv", ',', "1")]
    [InlineData("tsv", '\t', "1")]
    [InlineData("csv", ',', "0")]
    public async Task SortedTable_BeginsWithItsHeader(string format, char separator, string header)
    {
        File.WriteAllText(In("a.txt"), "name,price\nb,2\na,1\n".Replace(',', separator));
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "sort", "--format", format, "--header", header, "--reducers", "1"));
        string expected = header == "1" ? "name,price\na,1\nb,2\n" : "a,1\nb,2\nname,price\n";
        Assert.Equal(expected.Replace(',', separator), File.ReadAllText(Path.Combine(Out, "mr-out-0")));
    }

    [Fact]
    public async Task TableSortedByAPartOfEachLine_BeginsWithItsHeader()
    {
        File.WriteAllText(In("a.txt"), "name,price\nb,1\nz,2\na,3\nc,1\n");
        string sorted = Path.Combine(_root, "sorted");
        string[] command = ["mr", "run", "--local", "--app", "sort", "--format", "csv", "--arg", "key=2:1", "--input", In("a.txt"), "--output-file", sorted];
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(command));
        Assert.Equal("name,price\nb,1\nc,1\nz,2\na,3\n", File.ReadAllText(sorted));
        File.WriteAllText(In("b.txt"), "id,sum\nd,4\n");
        Assert.Equal(ExitCode.Ok, await _client.RunAsync([.. command, "--overwrite", "--input", In("b.txt")]));
        Assert.Equal("name,price\nid,sum\nb,1\nc,1\nz,2\na,3\nd,4\n", File.ReadAllText(sorted));
        Assert.Equal(ExitCode.Usage, await _client.RunAsync([.. command, "--overwrite", "--arg", "reverse=true"]));
        Assert.Equal(ExitCode.Usage, await _client.RunAsync([.. command, "--overwrite", "--arg", "by=price"]));
    }

    [Fact]
    public async Task SortedRecordsOfAFixedSize_GetNoLineEnds()
    {
        File.WriteAllBytes(In("a.txt"), [2, 10, 3, 1, 0, 0, 1, 0, 255]);
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "sort", "--format", "fixed:3", "--reducers", "1"));
        Assert.Equal([1, 0, 0, 1, 0, 255, 2, 10, 3], File.ReadAllBytes(Path.Combine(Out, "mr-out-0")));
    }

    [Theory]
    [InlineData("1")]
    [InlineData("3")]
    public async Task HeaderWithoutATable_IsWrongUsage(string header)
    {
        Assert.Equal(ExitCode.Usage, await RunAsync("--app", "sort", "--header", header));
        Assert.Contains("needs --format csv or --format tsv", _client.Error, StringComparison.Ordinal);
    }

    // The programs ship another version of the xz library than the one that Tests/MapReduce.Tests uses.
    [Fact]
    public async Task XzFileWithAChangedByte_Ends1()
    {
        byte[] xz = Convert.FromBase64String(
            "/Td6WFoAAAFpIt42AgAhARYAAAB0L+WjAQAPYW5uLDEwMApib2IsMjUwCgCBJEoJAAEkEOlE2cyQQpkNAQAAAAABWVo=");
        File.WriteAllBytes(In("a.txt"), xz);
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", "sort"));
        xz[xz.AsSpan().IndexOf("250"u8)] = (byte)'9';
        File.WriteAllBytes(In("a.txt"), xz);
        Assert.Equal(ExitCode.Error, await RunAsync("--app", "sort", "--overwrite"));
        Assert.Contains($"{In("a.txt")} is an xz file that is truncated or damaged", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MissingInput_Ends1()
    {
        Assert.Equal(ExitCode.Error, await _client.RunAsync("mr", "run", "--local", "--app", "wordcount", "--input", In("*.none"), "--output", Out));
        Assert.Contains("matches no file", _client.Error, StringComparison.Ordinal);
        AssertNothingTemporary();
    }

    [Fact]
    public async Task ApplicationOfAnAssembly_IsFoundByItsType_AndItsFailureNamesTheRecord()
    {
        string assembly = typeof(MapReduceCommandTests).Assembly.Location;
        Assert.Equal(ExitCode.Usage, await RunAsync("--app", assembly));
        Assert.Contains($"{nameof(FailingApplication)}", _client.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Error, await RunAsync("--app", $"{assembly}:{nameof(FailingApplication)}"));
        Assert.Contains($"the record at byte 12 of {In("a.txt")}: FormatException: three", _client.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Ok, await RunAsync("--app", $"{assembly}:{nameof(FailingApplication)}", "--max-bad-records", "1"));
        Assert.Contains("skipped as bad: 1", _client.Out, StringComparison.Ordinal);
        AssertNothingTemporary(Out);
    }

    [Fact]
    public async Task Interrupt_Ends130_AndLeavesNothing()
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        AppContext.SetData(BlockingApplication.Started, started);
        using Interrupts interrupts = Interrupts.None();
        Task<int> run = _client.Application.RunCommandAsync(
            ["mr", "run", "--local", "--app", $"{typeof(MapReduceCommandTests).Assembly.Location}:{nameof(BlockingApplication)}", "--input", In("*"), "--output", Out], interrupts);
        await Task.WhenAny(started.Task, run);
        Assert.True(interrupts.Interrupt());
        Assert.Equal(ExitCode.Interrupted, await run);
        Assert.Contains("interrupted", _client.Error, StringComparison.Ordinal);
        // The command does not wait for a runner that is slow to stop.
        await Eventually.Holds("nothing temporary is left", () => !Directory.EnumerateFileSystemEntries(_root, ".*").Any());
        AssertNothingTemporary();
    }

    private string Out => Path.Combine(_root, "out");

    private string In(string name) => Path.Combine(_root, "in", name);

    private Task<int> RunAsync(params string[] options) => _client.RunAsync(["mr", "run", "--local", "--input", In("*.txt"), "--output", Out, .. options]);

    private void AssertNothingTemporary(params string[] besides) =>
        Assert.Equal([Path.Combine(_root, "in"), .. besides], Directory.EnumerateFileSystemEntries(_root).Order(StringComparer.Ordinal));
}

/// <summary>Fails on the second line.</summary>
public sealed class FailingApplication : IMapReduceApplication, IUtf8Mapper
{
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments) => [JobDefinition.Create("failing", static () => new FailingApplication())];

    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        context.Emit(record, default);
        if (record.StartsWith("three"u8)) throw new FormatException("three");
    }
}

/// <summary>Says that it runs, and goes on until it is cancelled.</summary>
public sealed class BlockingApplication : IMapReduceApplication, IUtf8Mapper
{
    public const string Started = "Quorleans.Tests.JobStarted";

    public IReadOnlyList<JobDefinition> Define(JobArguments arguments) => [JobDefinition.Create("blocking", static () => new BlockingApplication())];

    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        // The application lives in a context of assemblies of its own, with statics of its own.
        ((TaskCompletionSource)AppContext.GetData(Started)!).TrySetResult();
        context.Cancellation.WaitHandle.WaitOne();
        context.Cancellation.ThrowIfCancellationRequested();
    }
}

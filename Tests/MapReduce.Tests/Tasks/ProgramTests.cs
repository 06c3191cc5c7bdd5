using System.Diagnostics;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Tasks;

namespace Quorleans.MapReduce.Tests.Tasks;

/// <summary>Any programs as mapper and reducer.</summary>
[Slow]
public sealed class ProgramTests : IDisposable
{
    private const string Words = "tr -s ' ' '\\n'";
    private const string Count = "awk -F'\\t' '$1 != last { if (NR > 1) print last \"\\t\" n; last = $1; n = 0 } { n++ } END { if (NR) print last \"\\t\" n }'";
    private readonly JobFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Words_AreCounted_ByTwoPrograms()
    {
        _folder.Add("a", "one two\ntwo three\n");
        _folder.Add("b", "three three");
        Run(Words, Count);
        Assert.Equal(["one\t1", "three\t3", "two\t2"], _folder.Lines.Order(StringComparer.Ordinal));
        _folder.AssertOnlyOutputIsLeft();
    }

    [Theory]
    [InlineData("sed \"s#^#${mapreduce_map_input_file##*/}=#\"", "other")]
    [InlineData("sed \"s#^#${map_input_file##*/}=#\"", "other")]
    [InlineData("cat /dev/stdin | sh 'SCRIPT'", "other")]
    [InlineData("sh \"$script\"", "program.per-file")]
    public void Mapper_GetsTheNameOfEachFile(string mapper, string argument)
    {
        using JobFolder scripts = new();
        string script = scripts.Add("my mapper.sh", "sed \"s#^#${mapreduce_map_input_file##*/}=#\"");
        _folder.Add("a", "tea\nmilk\n");
        _folder.Add("b", "");
        _folder.Add("c", "cake");
        Run(mapper.Replace("SCRIPT", script, StringComparison.Ordinal), null, ("script", script), (argument, "true"));
        Assert.Equal(["a=milk", "a=tea", "c=cake"], _folder.Lines);
    }

    [Fact]
    public void SmallFiles_ShareAProcess_IfTheMapperNeedsNoNames()
    {
        _folder.Add("a", "tea\nmilk\n");
        _folder.Add("b", "cake");
        JobFolder.Run(_folder.Request(new ProgramApplication(), (ProgramApplication.MapperArgument, "grep -c .")) with { Slots = 1 });
        Assert.Equal(["3"], _folder.Lines);
    }

    [Fact]
    public void MapperAlone_HasItsLinesSorted()
    {
        _folder.Add("a", "b x\na y z\nc");
        Run("sed 's/ /\\t/'", null);
        Assert.Equal(["a\ty z", "b\tx", "c"], _folder.Lines);
    }

    [Fact]
    public void MapperAlone_KeepsEmptyColumnsAtTheEnd()
    {
        _folder.Add("a", "x2\ta\t\nx1\t\nx0\t\t\ny\nx1\n\tx\n");
        Run("grep x", null);
        Assert.Equal(["\tx", "x0\t\t", "x1", "x1\t", "x2\ta\t"], _folder.Lines);
    }

    [Fact]
    public void ReducerAlone_GetsTheInputsLines()
    {
        _folder.Add("a", "b\t1\na\t2\nb\t3\n");
        Run(null, "cat");
        Assert.Equal(["a\t2", "b\t1", "b\t3"], _folder.Lines);
    }

    [Fact]
    public void ProgramThatWritesMuch_BeforeItReadsOn_DoesNotBlock()
    {
        _folder.Add("a", string.Concat(Enumerable.Repeat(new string('x', 99) + "\n", 5000)));
        JobReport report = Run("awk '{ for (i = 0; i < 50; i++) print i \"\\t\" $0 }'", "cut -f1");
        Assert.Equal((5000, 250_000, 250_000), (report.Records, report.Pairs, report.OutputRecords));
    }

    [Fact]
    public void ProgramThatReadsOnlyABeginning_IsNoFailure()
    {
        _folder.Add("a", string.Concat(Enumerable.Range(0, 100_000).Select(static i => $"line {i}\n")));
        Run("head -n 1", null);
        Assert.Equal(["line 0"], _folder.Lines);
    }

    [Theory]
    [InlineData("awk '{ print } NR == 1000 { exit 3 }' | sort", 200_000)]
    [InlineData("awk '{ print } NR == 1000 { exit 0 }'", 200_000)]
    [InlineData("no-such-program | sort", 1)]
    [InlineData("printf 'no line end' >&2", 1)]
    public void ProgramThatLeavesInputUnread_GivesAWarning(string command, int lines)
    {
        _folder.Add("a", string.Concat(Enumerable.Range(0, lines).Select(static i => $"{i}\n")));
        Assert.StartsWith("warning: tasks whose mapper left input", Run(command, null).Counters.Keys.Single(), StringComparison.Ordinal);
        Directory.Delete(_folder.Output, recursive: true);
        Assert.StartsWith("warning: tasks whose reducer left input", Run(null, command).Counters.Keys.Single(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cat; echo what is this >&2; exit 3", "exited with status 3; it last said: what is this")]
    [InlineData("no-such-program", "exited with status 127")]
    [InlineData("kill -9 $$", "exited with status 137: it was killed (SIGKILL)")]
    public void ProgramThatFails_FailsTheJob_WithItsLastWords(string command, string message)
    {
        _folder.Add("a", "x\n");
        foreach ((string? mapper, string? reducer) in (ReadOnlySpan<(string?, string?)>)[(command, null), (null, command)])
        {
            MapReduceException error = Assert.Throws<MapReduceException>(() => Run(mapper, reducer));
            Assert.Equal(JobFailure.UserCode, error.Failure);
            Assert.Contains($"the {(mapper is null ? "reducer" : "mapper")} `{command}` {message}", error.Message, StringComparison.Ordinal);
            _folder.AssertNothingIsLeft();
        }
    }

    [Fact]
    public void ProgramWithTooMuchMemory_IsEnded()
    {
        _folder.Add("a", "x\n");
        MapReduceException error = Assert.Throws<MapReduceException>(() => Run("awk 'BEGIN { while (1) a[i++] = i }'", null, (ProgramApplication.MemoryArgument, $"{50 << 20}")));
        Assert.Contains("the limit is 50 MB", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ProgramApplication.MapperArgument)]
    [InlineData(ProgramApplication.ReducerArgument)]
    public void OutputLine_MayExceedTheLongestRecord(string role)
    {
        _folder.Add("a", "x\n");
        JobFolder.Run(_folder.Request(new ProgramApplication(), (role, "printf '%02000000d' 0")) with { MaxRecordBytes = 1 << 20 });
        Assert.Equal([2_000_000], _folder.Lines.Select(static line => line.Length).Distinct());
    }

    // A long line is not collected, so it cannot be a status.
    [Theory]
    [InlineData(0)]
    [InlineData(16_360)]
    [InlineData(40_000)]
    public void Messages_KeepTheBeginningOfALongLine_AndFindTheReportAtItsEnd(int length)
    {
        string text = $"a\r\nb\r{new string(' ', length)}{ProgramMessages.Unread}\nreporter:status:{new string(' ', length)}";
        using StreamReader reader = new(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(text)));
        ProgramMessages messages = new(reader);
        messages.Read();
        Assert.True(messages.HasUnread);
        Assert.StartsWith("; it last said: a | b", messages.Last, StringComparison.Ordinal);
        if (length != 16_360) Assert.Equal(length == 0, messages.TakeStatus() is not null);
    }

    [Fact]
    public void FolderThatIsMissing_IsNamed()
    {
        _folder.Add("a", "x\n");
        Assert.Contains("/no/such/folder does not exist", Assert.Throws<MapReduceException>(() => Run("cat", null, (ProgramApplication.FolderArgument, "/no/such/folder"))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Arguments_AreVariables_AndMessagesCount()
    {
        _folder.Add("a", "x\ny\n");
        JobReport report = Run("while read -r line; do echo \"$greeting $line\"; echo reporter:counter:mine,lines,2 >&2; done", null, ("greeting", "hello"));
        Assert.Equal(["hello x", "hello y"], _folder.Lines);
        Assert.Equal(4, report.Counters["mine.lines"]);
    }

    [Fact]
    public void Cancellation_EndsPrograms()
    {
        _folder.Add("a", "x\n");
        using CancellationTokenSource cancellation = new();
        string mark = Path.Combine(_folder.Inputs, "mark");
        using FileSystemWatcher watcher = new(_folder.Inputs);
        watcher.Created += (_, _) => cancellation.Cancel();
        watcher.EnableRaisingEvents = true;
        Assert.ThrowsAny<OperationCanceledException>(() => Run($"touch {mark}; sleep 1000", null, cancellation.Token));
        Assert.False(Directory.Exists(_folder.Output));
    }

    [Theory]
    [InlineData("cat", null, "")]
    [InlineData(null, "cut -f1", "")]
    [InlineData("wc -l | tr -d ' '", null, "2")]
    public void JsonObjectOverSeveralLines_IsOneLineForAProgram(string? mapper, string? reducer, string expected)
    {
        _folder.Add("a", "[\r\n  {\r\n    \"n\": \"a  b\\n\"\r\n  },\n  {\n    \"n\": 2\n  }\n]\n");
        (string, string) program =
            mapper is null ? (ProgramApplication.ReducerArgument, reducer!) : (ProgramApplication.MapperArgument, mapper);
        JobReport report = JobFolder.Run(_folder.Request(new ProgramApplication(), program) with { Format = "json", Reducers = 1 })[0];
        Assert.Equal(expected.Length > 0 ? [expected] : ["{\"n\": \"a  b\\n\"}", "{\"n\": 2}"], _folder.Lines);
        Assert.Empty(report.Counters);
    }

    [Fact]
    public void CsvRowWithALineBreak_ReachesAProgramUnchanged_AndIsReported()
    {
        _folder.Add("a", "n,text\n1,\"two\nlines\"\n2,x\n");
        JobRequest request = _folder.Request(new ProgramApplication(), (ProgramApplication.MapperArgument, "tr '\\n' /"));
        JobReport report = JobFolder.Run(request with { Format = "csv", Reducers = 1 })[0];
        Assert.Equal(["1,\"two/lines\"/2,x/"], _folder.Lines);
        Assert.Equal(1, report.Counters["records with line breaks, which a program reads as several lines"]);
    }

    // With /s, cmd.exe removes the first and the last quote after /c. It knows no backslash before a quote.
    [Theory]
    [InlineData("sort")]
    [InlineData("python -c \"print('a b')\"")]
    [InlineData("\"C:\\Program Files\\map.exe\" \"C:\\in put\\\" | findstr \"x\"")]
    public void Command_ReachesTheShellUnchanged_OnEachSystem(string line)
    {
        ProcessStartInfo windows = ProgramCommand.ShellFor(line, isWindows: true), unix = ProgramCommand.ShellFor(line, isWindows: false);
        Assert.Equal(("cmd.exe", "/d /s /c \"" + line + "\""), (windows.FileName, windows.Arguments));
        Assert.Empty(windows.ArgumentList);
        Assert.Equal(("/bin/sh", line), (unix.FileName, unix.ArgumentList[^1]));
    }

    [Fact]
    public void Programs_DoNotInheritTheClustersSecret()
    {
        const string secret = "Orleans__Quorleans__Secret", other = "QUORLEANS_TEST_SETTING";
        Environment.SetEnvironmentVariable(secret, "hidden");
        Environment.SetEnvironmentVariable(other, "shown");
        try
        {
            ProgramCommand command = new("mapper", $"echo ${secret}${other}", Path.GetTempPath(), new Dictionary<string, string>(), null);
            using Process process = command.Start();
            process.StandardInput.Close();
            Assert.Equal("shown\n", process.StandardOutput.ReadToEnd());
        }
        finally
        {
            Environment.SetEnvironmentVariable(secret, null);
            Environment.SetEnvironmentVariable(other, null);
        }
    }

    [Fact]
    public void CommandOfSeveralLines_IsRefused_OnWindows()
    {
        Exception error = Assert.Throws<InvalidOperationException>(() => ProgramCommand.ShellFor("echo a\r\necho b", isWindows: true));
        Assert.Contains("only its first line", error.Message, StringComparison.Ordinal);
    }

    private JobReport Run(string? mapper, string? reducer, params (string Name, string Value)[] arguments) => Run(mapper, reducer, CancellationToken.None, arguments);

    private JobReport Run(string? mapper, string? reducer, CancellationToken cancellation, params (string Name, string Value)[] arguments)
    {
        List<(string Name, string Value)> all = [.. arguments];
        if (mapper is not null) all.Add((ProgramApplication.MapperArgument, mapper));
        if (reducer is not null) all.Add((ProgramApplication.ReducerArgument, reducer));
        return JobFolder.Run(_folder.Request(new ProgramApplication(), [.. all]) with { Reducers = 1 }, cancellation: cancellation)[0];
    }
}

using Quorleans.MapReduce.Applications;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tests.Tasks;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>Inputs whose length, as their folder reports it, is not the length of their content.</summary>
public sealed class InputLengthTests : IDisposable
{
    private static readonly string Day = string.Concat(Enumerable.Repeat("one two\n", 3000));
    private readonly JobFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("*.txt")]
    [InlineData("latest.txt")]
    public void LinkedFile_IsReadToItsEnd_InOneProcessAndOnACluster(string pattern)
    {
        File.WriteAllText(Path.Combine(_folder.Root, "day"), Day);
        File.CreateSymbolicLink(Path.Combine(_folder.Root, "link"), "day");
        File.CreateSymbolicLink(In("latest.txt"), "../link");
        JobFolder.Run(_folder.Request(new WordCount()) with { Inputs = InputFiles.Expand([In(pattern)]), Reducers = 1, SplitBytes = 5000 });
        Assert.Equal(["one 3000", "two 3000"], _folder.Lines);
        Directory.Delete(_folder.Output, recursive: true);
        JobSpec spec = TaskDriver.SpecOf(_folder, "wordcount") with { Inputs = [In(pattern)], Reducers = 1, SplitBytes = 5000 };
        using TaskDriver driver = new(_folder, spec);
        driver.RunToEnd();
        Assert.Equal(["one 3000", "two 3000"], _folder.Lines);
    }

    [Fact]
    public void InvalidByteInALinkedFile_IsFoundInItsLine()
    {
        string file = _folder.Add("day", [.. System.Text.Encoding.UTF8.GetBytes(Day), 0xFF]);
        JobRequest request = _folder.Request(new WordCount()) with { Inputs = [File.CreateSymbolicLink(In("link"), file).FullName] };
        Assert.Contains(
            "1 byte that is not valid UTF-8, the first in line 3001", Fails(() => JobFolder.Run(request)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("*/log", "b/log", "links that lead nowhere")]
    [InlineData("*/log", "b", "links that lead nowhere")]
    [InlineData("**/log", "b", "links that lead nowhere")]
    [InlineData("*/*", "b/log", "links that lead nowhere")]
    [InlineData("*/log", "b/log/x", "subfolders, which --recursive reads")]
    public void MatchThatIsNotRead_IsReported(string pattern, string deadLink, string reason)
    {
        Directory.CreateDirectory(In("a"));
        string file = _folder.Add("a/log", "x");
        Directory.CreateDirectory(Path.GetDirectoryName(In(deadLink))!);
        File.CreateSymbolicLink(In(deadLink), "nowhere");
        InputSelection selected = InputFiles.Select([In(pattern)], false);
        Assert.Equal([file], selected.Files);
        Assert.Equal(reason, Assert.Single(selected.Skipped).Reason);
    }

    [Fact]
    public void NamedLinkThatLeadsNowhere_IsAnErrorThatSaysSo()
    {
        File.CreateSymbolicLink(In("latest"), "nowhere");
        Assert.Contains("links that lead nowhere", Fails(() => InputFiles.Expand([In("latest")])), StringComparison.Ordinal);
        Assert.Contains(
            "a link that leads nowhere", Fails(() => InputPlanner.Plan([In("latest")], RecordFormats.Lines, 1)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/proc/version")]
    [InlineData("/sys/devices/system/cpu/online")]
    public void FileOfTheSystem_IsReadToItsEnd_AlsoThroughALink_AndRefusedByACluster(string file)
    {
        Assert.SkipUnless(File.Exists(file), $"there is no {file}");
        File.CreateSymbolicLink(In("link"), file);
        foreach (string input in (string[])[file, In("link")])
        {
            JobFolder.Run(_folder.Request(new Sort()) with { Inputs = [input], Reducers = 1, Overwrite = true });
            using StreamReader content = new(file);
            Assert.Equal(content.ReadToEnd(), _folder.OutputText());
        }

        Directory.Delete(_folder.Output, recursive: true);
        using TaskDriver driver = new(_folder, TaskDriver.SpecOf(_folder, "sort"));
        TaskId task = new(0, TaskKind.Plan, 0);
        TaskOrder order = new() { Spec = driver.Spec, Task = task, Attempt = new AttemptId(1, 1), Plan = new PlanOrder([], 2) };
        TaskOutcome plan = driver.Run(order, cancellation: TestContext.Current.CancellationToken);
        Assert.Contains("a file of the system", plan.Failure?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/proc/version", "reports no length")]
    [InlineData("/dev/zero", "a device")]
    public void InputWithoutALength_IsNotPlannedAsEmpty(string file, string why)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the files are those of Linux");
        Assert.Contains(why, Fails(() => InputPlanner.Plan([file], RecordFormats.Lines, 1)), StringComparison.Ordinal);
        Assert.Empty(InputPlanner.Plan(["/dev/null"], RecordFormats.Lines, 1));
    }

    [Theory]
    [InlineData("one two\n", "six ten\n", "")]
    [InlineData("one two\n", "six ten\n", "more\n")]
    [InlineData("one two\n", "one\n", "")]
    public void InputThatChangesAfterThePlan_FailsTheJobOfACluster(string old, string changed, string appended)
    {
        string path = _folder.Add("a", Day);
        using TaskDriver driver = new(_folder, TaskDriver.SpecOf(_folder, "wordcount") with { SplitBytes = 5000 });
        PlanOutcome plan = driver.Plan();
        _folder.Add("a", Day.Replace(old, changed, StringComparison.Ordinal) + appended);
        TaskFailure? failure = driver.RunMap(0, plan.File, 1).Failure;
        Assert.Equal(TaskFailureKind.Job, failure?.Kind);
        Assert.Contains($"the input {path} was changed or replaced", failure!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void LogThatGrowsAfterThePlan_IsReadByACluster_UpToItsFormerEnd()
    {
        string path = _folder.Add("a", Day);
        using TaskDriver driver = new(_folder, TaskDriver.SpecOf(_folder, "wordcount"));
        PlanOutcome plan = driver.Plan();
        File.AppendAllText(path, Day);
        Assert.Equal(3000, TaskDriver.Done(driver.RunMap(0, plan.File, 0)).Map!.Records);
    }

    private string In(string name) => Path.Combine(_folder.Inputs, name);

    private static string Fails(Func<object> action) => Assert.Throws<MapReduceException>(action).Message;
}

using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Runs the program <c>Tests/Chaos</c>.</summary>
public sealed class ChaosTests(ITestOutputHelper output)
{
    private const int Interrupted = 130;

    // A round, and what a loaded machine may take for its start, its healing and its check.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    [Fact(Skip = LongRun.ByCommand, SkipUnless = nameof(LongRun.IsAsked), SkipType = typeof(LongRun))]
    public async Task AQuarterOfAMinuteOfFaults_BreaksNoPromise()
    {
        await using ChildProcess chaos = await ChildProcess.StartAsync(Programs.Chaos, ["--minutes", "0.25", "--seed", "7", "--nodes", "3"]);
        int status = await chaos.WaitAsync(Timeout);
        output.WriteLine(chaos.Output);
        Assert.True(status == 0, $"status {status}\n{chaos}");
        Assert.Contains("linearizable: ", chaos.Output, StringComparison.Ordinal);
        Assert.Contains("--minutes 0.25 --seed 7 --nodes 3", chaos.Output, StringComparison.Ordinal);
        AssertNothingIsLeft(chaos);
    }

    [Fact, Slow]
    public async Task AnInterruptedRound_ChecksWhatThereIs_AndLeavesNothingBehind()
    {
        await using ChildProcess chaos = await ChildProcess.StartAsync(Programs.Chaos, ["--minutes", "60", "--seed", "1", "--nodes", "3"]);
        await UntilAsync(chaos, "the first faults", () => chaos.Output.Split('\n').SkipWhile(static line => !line.Contains(" nodes are up", StringComparison.Ordinal)).Count() > 3);
        await chaos.SignalAsync("INT");
        int status = await chaos.WaitAsync(Timeout);
        Assert.True(status == Interrupted, $"status {status}\n{chaos}");
        Assert.Contains("linearizable: ", chaos.Output, StringComparison.Ordinal);
        Assert.Contains("--minutes 60 --seed 1 --nodes 3", chaos.Output, StringComparison.Ordinal);
        AssertNothingIsLeft(chaos);
    }

    [Fact, Slow]
    public async Task ARoundThatIsEndedAtOnce_LeavesNoProcessNetworkOrMount()
    {
        await using ChildProcess chaos = await ChildProcess.StartAsync(Programs.Chaos, ["--minutes", "60", "--seed", "2", "--nodes", "3"]);
        await UntilAsync(chaos, "the nodes are up", () => chaos.Output.Contains(" nodes are up", StringComparison.Ordinal));
        await chaos.SignalAsync("INT");
        await UntilAsync(chaos, "it has heard the signal", () => chaos.Error.Contains("once more", StringComparison.Ordinal));
        await chaos.SignalAsync("INT");
        Assert.Equal(Interrupted, await chaos.WaitAsync(Timeout));
        await CleanUpAsync(chaos);
    }

    [Fact, Slow]
    public async Task ARoundThatIsKilled_LeavesNoProcessNetworkOrMount()
    {
        await using ChildProcess chaos = await ChildProcess.StartAsync(Programs.Chaos, ["--minutes", "60", "--seed", "3", "--nodes", "3"]);
        await UntilAsync(chaos, "the nodes start", () => Left(chaos).Any(static command => command.Contains("--node\0n3", StringComparison.Ordinal)));
        await chaos.KillAsync();
        await CleanUpAsync(chaos);
    }

    [Fact, Slow]
    public async Task AnApplicationWithPlantedFaults_ViolatesEveryChecker()
    {
        await using ChildProcess chaos = await ChildProcess.StartAsync(Programs.Chaos,
        [
            "--application", "--plant", "--minutes", "60", "--seed", "1", "--clients", "2",
            "--without", "kill", "killall", "pause", "restart", "diskfull", "lostdisk", "cut", "cutoneway", "transfer", "shards",
            "clockjump", "diskhang",
        ]);
        foreach (string text in (string[])["VIOLATION: indexes", "VIOLATION: reminders", "all have stopped\n"])
            await UntilAsync(chaos, text, () => chaos.Output.Contains(text, StringComparison.Ordinal));
        await chaos.SignalAsync("INT");
        int status = await chaos.WaitAsync(Timeout);
        await CleanUpAsync(chaos);
        output.WriteLine(chaos.Output);
        Assert.True(status == 1, $"status {status}\n{chaos}");
        string[] findings =
        [
            "states: .* was acknowledged at", "indexes: .* (0 entries under|belongs to)", "reminders: .* is not stored",
            "events: .* lacks the acknowledged", "transfers: the payee .* has booked", "deactivations: .* is not stored",
            "evictions: .* had seen it dead", "deadlines: .* has arrived early",
        ];
        Assert.All(findings, finding => Assert.Matches($"VIOLATION: {finding}", chaos.Output));
    }

    private static async Task UntilAsync(ChildProcess chaos, string what, Func<bool> condition)
    {
        bool isSo = await Poll.UntilAsync(() => Task.FromResult(condition() || chaos.HasExited), TimeSpan.FromMilliseconds(20), Timeout);
        Assert.True(isSo && !chaos.HasExited, $"The round ended, or took longer than {Timeout.TotalMinutes} minutes, before: {what}.\n{chaos}");
    }

    // A shell cleans up after the round's process has gone, and leaves the folder.
    private static async Task CleanUpAsync(ChildProcess chaos)
    {
        await Eventually.Holds("nothing is left", () => !Left(chaos).Any());
        foreach (string folder in Directory.EnumerateDirectories(Path.GetTempPath(), Name(chaos))) Directory.Delete(folder, recursive: true);
    }

    private static string Name(ChildProcess chaos) => FormattableString.Invariant($"quorleans-chaos-{chaos.Id}-*");

    private static void AssertNothingIsLeft(ChildProcess chaos)
    {
        Assert.Empty(Directory.EnumerateDirectories(Path.GetTempPath(), Name(chaos)));
        Assert.Empty(Left(chaos));
    }

    // Mounts, network namespaces and processes of the round.
    private static IEnumerable<string> Left(ChildProcess chaos)
    {
        if (!OperatingSystem.IsLinux()) return [];
        string folder = Name(chaos)[..^1];
        return
        [
            .. File.ReadLines("/proc/mounts").Where(line => line.Contains(folder, StringComparison.Ordinal)),
            .. Directory.Exists("/run/netns") ? Directory.EnumerateFiles("/run/netns", FormattableString.Invariant($"qc{chaos.Id % 100_000}-*")) : [],
            .. Directory.EnumerateDirectories("/proc").Where(static path => char.IsAsciiDigit(Path.GetFileName(path)[0])).Select(CommandOf).Where(command => command.Contains(folder, StringComparison.Ordinal)),
        ];
    }

    private static string CommandOf(string process)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It has ended meanwhile.
            return "";
        }
    }
}

using System.Collections.Concurrent;
using System.Globalization;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

[Slow]
public sealed class ClusterTests(ITestOutputHelper output) : IDisposable
{
    private const int Callers = 8, MarksBetweenKills = 50, Grains = 12;

    // Without it, the callers would take the processors from the copies that start.
    private static readonly TimeSpan BetweenMarks = TimeSpan.FromMilliseconds(100);
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    // One test for all: to start and kill three processes takes most of the time.
    [Fact]
    public async Task NothingIsLostOrDoubled_WhileCopiesAreKilled_AndAllStopTogether()
    {
        await using GuestCluster cluster = new(_folder.Path);
        await cluster.StartAsync(0, 1, 2);
        await ASiloWithoutNodeUsesTheDataOfTheOthersAsync(cluster);
        Changes[] kinds =
        [
            new(static (guest, mark) => guest.TryMarkAsync("a", mark), static async guest => await guest.ReadMarksAsync("a")),
            new(static (guest, mark) => guest.TryCountAsync(GrainOf(mark), mark), ReadGrainsAsync),
        ];
        using CancellationTokenSource stop = new();
        bool[] isUp = [true, true, true];
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(caller => Task.Run(() => MarkAsync(cluster, kinds[caller % kinds.Length], isUp, caller, stop.Token)))];
        foreach (int copy in (int[])[0, 1])
        {
            await MoreAsync(kinds);
            isUp[copy] = false;
            await cluster.KillAsync(copy);
            await MoreAsync(kinds);
            if (copy == 0) await cluster.StartAsync(copy);
            else await cluster.StartFromSeedAsync(copy);
            isUp[copy] = true;
        }

        await MoreAsync(kinds);
        await stop.CancelAsync();
        await Task.WhenAll(callers);
        foreach (Changes kind in kinds)
        {
            output.WriteLine($"{kind.Acknowledged.Count} acknowledged, {kind.Unknown.Count} unknown");
            for (int copy = 0; copy < cluster.Count; copy++)
            {
                string[] marks = [];
                await Eventually.Holds("the copy reads all marks", async () => (marks = await kind.Read(cluster[copy])).Length > 0,
                    Expected.FailedRequest);
                Assert.Equal(marks.Length, marks.Distinct().Count());
                Assert.Empty(kind.Acknowledged.Except(marks));
                Assert.Empty(marks.Except(kind.Acknowledged).Except(kind.Unknown));
            }
        }

        foreach (int copy in (int[])[0, 1, 2]) await cluster[copy].Process.SignalAsync("TERM");
        foreach (int copy in (int[])[0, 1, 2]) Assert.Equal(0, await cluster[copy].Process.WaitAsync());
    }

    // The election timeout of 1.5 s is above the delays of a busy machine, and below the 5 s for which the threads are blocked.
    [Fact]
    public async Task TheLeaderStays_WhileGrainsBlockThreads()
    {
        await using GuestCluster cluster = new(_folder.Path)
        {
            Settings = ["ElectionTicks=150", "Orleans:Quorleans:Autopilot:Enabled=false"],
        };
        await cluster.StartAsync(0, 1, 2);
        for (int copy = 0; copy < cluster.Count; copy++) Assert.True(await cluster[copy].TryMarkAsync("b", "before"));
        string? term = await cluster[0].TryGetAsync("/terms/g1/n1");
        Assert.NotNull(term);
        string?[] groups = await Task.WhenAll(Enumerable.Range(0, cluster.Count).Select(i => cluster[i].TryGetAsync($"/groups/n{i + 1}")));
        int leader = Array.FindIndex(groups, static words => words!.Contains("g1=", StringComparison.Ordinal));

        // Only the leader's threads are blocked, so that the others could replace it. The writes keep the group from falling silent.
        Task blocked = cluster[leader].BlockAsync(Environment.ProcessorCount + 12, TimeSpan.FromSeconds(5));
        using PeriodicTimer pause = new(BetweenMarks);
        do Assert.True(await cluster[(leader + 1) % cluster.Count].TryMarkAsync("b", "meanwhile"));
        while (await pause.WaitForNextTickAsync(TestContext.Current.CancellationToken) && !blocked.IsCompleted);
        await blocked;
        Assert.Equal(term, await cluster[0].TryGetAsync("/terms/g1/n1"));
    }

    private async Task ASiloWithoutNodeUsesTheDataOfTheOthersAsync(GuestCluster cluster)
    {
        await using GuestProcess other = await cluster.StartWithoutNodeAsync();
        Assert.True(await other.TryMarkAsync("without", "1"));
        Assert.Equal(["1"], await cluster[0].ReadMarksAsync("without"));
        Assert.Equal(["n1", "n2", "n3"], Directory.EnumerateDirectories(Path.Combine(_folder.Path, "quorleans")).Select(Path.GetFileName).Order());
        await other.Process.SignalAsync("TERM");
        Assert.Equal(0, await other.Process.WaitAsync());
    }

    // Several grains, so that each silo hosts some of them.
    private static string GrainOf(string mark) => (int.Parse(mark.AsSpan(mark.IndexOf('-', StringComparison.Ordinal) + 1), CultureInfo.InvariantCulture) % Grains).ToString(CultureInfo.InvariantCulture);

    private static async Task<string[]> ReadGrainsAsync(GuestProcess guest)
    {
        string?[] states = await Task.WhenAll(Enumerable.Range(0, Grains).Select(i => guest.TryGetAsync(string.Create(CultureInfo.InvariantCulture, $"/counters/{i}"))));
        if (states.Contains(null)) throw Eventually.NotYet("A grain does not answer.");
        return [.. states.SelectMany(static state => state!.Split(' ', StringSplitOptions.RemoveEmptyEntries))];
    }

    private static async Task MarkAsync(GuestCluster cluster, Changes changes, bool[] isUp, int caller, CancellationToken stop)
    {
        for (int i = 0; !stop.IsCancellationRequested; i++)
        {
            int copy = (caller + i) % cluster.Count;
            if (!Volatile.Read(ref isUp[copy])) copy = (copy + 1) % cluster.Count;
            string mark = string.Create(CultureInfo.InvariantCulture, $"{caller}-{i}");
            (await TryMarkAsync(cluster, changes.Add, copy, mark) ? changes.Acknowledged : changes.Unknown).Add(mark);
            using PeriodicTimer pause = new(BetweenMarks);
            await pause.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    private static async Task<bool> TryMarkAsync(GuestCluster cluster, Func<GuestProcess, string, Task<bool>> add, int copy, string mark)
    {
        try
        {
            return await add(cluster[copy], mark);
        }
        catch (Exception e) when (e is InvalidOperationException or ObjectDisposedException)
        {
            // It was killed between the look and the call.
            return false;
        }
    }

    private static async Task MoreAsync(Changes[] kinds)
    {
        foreach (Changes kind in kinds)
        {
            int goal = kind.Acknowledged.Count + MarksBetweenKills;
            await Eventually.Holds("marks are acknowledged", () => kind.Acknowledged.Count >= goal);
        }
    }

    private sealed record Changes(Func<GuestProcess, string, Task<bool>> Add, Func<GuestProcess, Task<string[]>> Read)
    {
        public ConcurrentBag<string> Acknowledged { get; } = [];

        public ConcurrentBag<string> Unknown { get; } = [];
    }
}

using System.Diagnostics;
using Spectre.Console;

namespace Quorleans.Benchmarks.Application;

/// <summary>Measures rows. The stores of a row are up together, and take turns in slices.</summary>
/// <param name="rounds">The number of counted slices of each store in a row.</param>
/// <param name="slice">The time of a slice.</param>
/// <param name="warmUp">The longest warm-up of a store after its start.</param>
/// <param name="rows">The title of a measured row contains one of these texts; empty for all rows.</param>
/// <param name="cancellationToken">Gives up.</param>
internal sealed class Turns(int rounds, TimeSpan slice, TimeSpan warmUp, string[] rows, CancellationToken cancellationToken)
{
    private const int RowWarmUpsInOne = 10;
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(100), Pause = TimeSpan.FromMilliseconds(400);

    public Figures Figures { get; } = new();

    public int Rounds => rounds;

    public TimeSpan Slice => slice;

    public TimeSpan WarmUp => warmUp;

    public static void Say(string text) => AnsiConsole.Console.MarkupLineInterpolated($"[grey]{text}[/]");

    /// <summary>Does some work. Its failure is a missed mark, and the run goes on.</summary>
    public async Task TryAsync(string what, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync(e.Message);
            Figures.Add(new Mark(what, "failed", Met: false));
        }
    }

    /// <summary>Warms a store up after its start.</summary>
    public async Task WarmAsync(Contender contender)
    {
        long start = Stopwatch.GetTimestamp();
        string state = await WarmAsync(contender, warmUp) ? "warm" : "not known to be warm";
        Say($"{contender.Name} is {state} after {Stopwatch.GetElapsedTime(start).TotalSeconds:F0} s.");
    }

    /// <summary>Gives a store that has just started its full load, for at least some time and until it is warm.</summary>
    public async Task<List<Slice>> MeasureStartAsync(Contender contender, TimeSpan least)
    {
        List<Slice> steps = [];
        do steps.Add(await contender.RunAsync(slice));
        while (slice * steps.Count < least || (slice * steps.Count < warmUp && !steps[^1].IsQuiet));
        if (!steps[^1].IsQuiet) Say($"{contender.Name} is not warm after {(slice * steps.Count).TotalSeconds:F0} s.");
        return steps;
    }

    /// <summary>Measures a row, after a short warm-up with its own load.</summary>
    public Task CompareAsync(Figure figure, params IEnumerable<Contender> contenders) =>
        Wants(figure.Name) ? TryAsync(figure.Name, () => MeasureAsync(figure, [.. contenders])) : Task.CompletedTask;

    /// <summary>Whether <c>--rows</c> selects a title.</summary>
    public bool Wants(string title) => rows.Length == 0 || rows.Any(text => title.Contains(text, StringComparison.OrdinalIgnoreCase));

    private async Task MeasureAsync(Figure figure, Contender[] contenders)
    {
        foreach (Contender contender in contenders) await WarmAsync(contender, warmUp / RowWarmUpsInOne);
        Account[] accounts = [.. contenders.Select(static contender => new Account(contender))];
        for (int round = 0; round < rounds; round++)
            foreach (Account account in round % 2 == 0 ? accounts : accounts.Reverse()) await account.RunAsync(slice);
        Figures.Add(figure, accounts.Select(account => (account.Name, figure.Unit == Figure.Cpu ? account.Cpu : account.Rates)));
        if (figure.HasLatencyRow)
            Figures.Add(new Figure($"{figure.Name}, p99", Unit: "ms"), accounts.Select(static one => (one.Name, one.P99Milliseconds)));
        foreach (Account account in accounts)
        {
            Say($"  {account}");
            if (account.Name != Store.Quorleans || figure.Kilobytes is not { } most) continue;
            Figures.Add(Mark.AtMost("  on the network for a write", account.NetworkKilobytes, most.Network, "kB"));
            if (most.Disks is { } disks) Figures.Add(Mark.AtMost("  on the disks for a write", account.DiskKilobytes, disks, "kB"));
        }
    }

    /// <summary>Repeats a load until the JIT compiler is quiet. While it has much to do, pauses leave the CPUs to it.</summary>
    private async Task<bool> WarmAsync(Contender contender, TimeSpan most)
    {
        long start = Stopwatch.GetTimestamp();
        do
        {
            Slice step = await contender.RunAsync(slice);
            if (step.IsQuiet) return true;
            while (step.IsCompiling && Stopwatch.GetElapsedTime(start) < most)
            {
                await Task.Delay(Pause, cancellationToken);
                step = await contender.RunAsync(Burst);
                step = step with { Seconds = step.Seconds + Pause.TotalSeconds };
            }
        }
        while (Stopwatch.GetElapsedTime(start) + slice < most);
        return false;
    }
}

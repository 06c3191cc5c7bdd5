using System.Diagnostics;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Capacity;

namespace Quorleans.Benchmarks.Storage;

/// <summary>One side of a comparison.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Operation">One operation of the client with a number.</param>
/// <param name="Processor">The processor time of its servers so far; null if they are not processes of their own.</param>
internal sealed record Contender(string Name, Func<int, Task> Operation, Func<TimeSpan>? Processor = null);

/// <summary>Compares two stores under the same load. They take turns, and each client waits for its answer before it sends more.</summary>
internal static class Rounds
{
    private const double IdleShare = 0.15;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200), LongestRest = TimeSpan.FromSeconds(5);

    /// <summary>Measures both. All rounds count together, because a median would leave out those with a merge or a snapshot.</summary>
    public static async Task<IReadOnlyList<Mark>> CompareAsync(
        StoragePlan plan, string what, Contender ours, Contender other, double times, CancellationToken cancellationToken)
    {
        Contender[] both = [ours, other];
        (long Count, TimeSpan Time, TimeSpan Processor)[] sums = new (long, TimeSpan, TimeSpan)[2];

        // The first round compiles the code and warms the caches. It does not count.
        for (int round = 0; round <= plan.Rounds; round++)
        {
            foreach (int i in (int[])[round % 2, 1 - (round % 2)])
            {
                (long count, TimeSpan time, TimeSpan processor) = await RunAsync(both[i], plan.Time, cancellationToken);
                SizeOptions.Say($"round {round}: {what}: {both[i].Name}: {count / time.TotalSeconds:F0}/s");
                if (round > 0) sums[i] = (sums[i].Count + count, sums[i].Time + time, sums[i].Processor + processor);
            }
        }

        double[] rates = [.. sums.Select(static sum => sum.Count / sum.Time.TotalSeconds)];
        string measured = string.Join("; ", rates.Select(static rate => Mark.Text(rate, "/s")));
        List<Mark> marks = [Mark.Beside($"{what}: {ours.Name}; {other.Name}", measured)];
        if (ours.Processor is not null)
        {
            marks.Add(Mark.Beside("  processor time of the nodes for each",
                string.Join("; ", sums.Select(static sum => Mark.Text(sum.Processor.TotalMicroseconds / sum.Count, "µs")))));
        }

        return [.. marks, Mark.Against($"  against {other.Name}", rates[0], rates[1], times)];
    }

    /// <summary>Waits until the servers have finished their background work, which would slow the other side down.</summary>
    public static async Task RestAsync(Func<TimeSpan> processor, CancellationToken cancellationToken) =>
        await Poll.UntilAsync(async () =>
        {
            TimeSpan before = processor();
            await Task.Delay(Look, cancellationToken);
            return processor() - before < Look * IdleShare;
        }, Look / 10, LongestRest, cancellationToken);

    private static async Task<(long Count, TimeSpan Time, TimeSpan Processor)> RunAsync(
        Contender contender, TimeSpan time, CancellationToken cancellationToken)
    {
        TimeSpan before = contender.Processor?.Invoke() ?? default;
        long start = Stopwatch.GetTimestamp(), count = 0;
        await Callers.RunAsync(StoragePlan.Clients, async (client, stop) =>
        {
            for (; !stop.IsCancellationRequested && Stopwatch.GetElapsedTime(start) < time; Interlocked.Increment(ref count))
                await contender.Operation(client);
        }, cancellationToken);
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        if (contender.Processor is not { } processor) return (count, took, default);
        await RestAsync(processor, cancellationToken);
        return (count, took, processor() - before);
    }
}

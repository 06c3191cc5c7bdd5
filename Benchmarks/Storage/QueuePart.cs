using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Tests.Shared.Capacity;

namespace Quorleans.Benchmarks.Storage;

/// <summary>The time to find the first item of a queue over all shards, in a store that is twice its budget.</summary>
internal static class QueuePart
{
    private const int Items = 1_000_000, ItemsAtOnce = 20_000, Finds = 5000;

    public static Task<IReadOnlyList<Mark>> MeasureAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        LocalNode.MeasureAsync(plan, plan.BudgetBytes, async (services, _) =>
        {
            IClerk clerk = services.GetRequiredService<IClerk>();
            await new KnownData(2 * plan.BudgetBytes, StoragePlan.ValueBytes).WriteAllAsync(clerk, new Tally(), cancellationToken);

            // The queues' keys are below the data, so that each scan must ask the runs. The first queue compiles the code.
            for (int round = 0; round < 2; round++) await FindAsync(clerk, "a/", round * Finds, cancellationToken);
            double fresh = await FindAsync(clerk, "b/", 0, cancellationToken);
            byte[] value = new byte[8];
            for (int first = 0; first < Items; first += ItemsAtOnce)
            {
                await LocalNode.ForEachAsync(ItemsAtOnce, i => clerk.PutAsync(KeyOf("c/", first + i), value), cancellationToken);
                await LocalNode.ForEachAsync(ItemsAtOnce, i => clerk.DeleteAsync(KeyOf("c/", first + i)), cancellationToken);
            }

            double used = await FindAsync(clerk, "c/", Items, cancellationToken);
            return
            [
                Mark.Beside("finding a queue's first item: new; after a million", $"{Mark.Text(fresh, "µs")}; {Mark.Text(used, "µs")}"),
                Mark.AtMost("  against the new queue", used / fresh, 2, "×"),
            ];
        }, cancellationToken);

    /// <summary>Adds, finds and removes items one by one.</summary>
    /// <returns>The mean time of a scan in microseconds, so the first scan counts, too.</returns>
    private static async Task<double> FindAsync(IClerk clerk, string queue, int first, CancellationToken cancellationToken)
    {
        ScanRequest request = new() { Prefix = Encoding.UTF8.GetBytes(queue), Limit = 1 };
        TimeSpan time = default;
        for (int i = first; i < first + Finds; i++)
        {
            byte[] key = KeyOf(queue, i);
            await clerk.PutAsync(key, key, cancellationToken);
            long start = Stopwatch.GetTimestamp();
            ScanPage page = await clerk.ScanAsync(request, cancellationToken);
            time += Stopwatch.GetElapsedTime(start);
            if (page.Items is not [var item] || !item.Key.Span.SequenceEqual(key))
                throw new InvalidDataException($"The first item of {queue} is not {i}.");
            await clerk.DeleteAsync(key, cancellationToken);
        }

        return time.TotalMicroseconds / Finds;
    }

    private static byte[] KeyOf(string queue, int number) => Encoding.UTF8.GetBytes(FormattableString.Invariant($"{queue}{number:d9}"));
}

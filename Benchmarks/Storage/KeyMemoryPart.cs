using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Tests.Shared.Capacity;
using static Quorleans.Benchmarks.Storage.LocalNode;

namespace Quorleans.Benchmarks.Storage;

/// <summary>
/// The memory for a cold key: the growth of the live heap from one full cache to another with more keys beneath it. The node runs in this
/// process, which can collect its garbage. Indexes and filters take their room from the cached items, so they are added.
/// </summary>
internal static class KeyMemoryPart
{
    private const int ValueBytes = 100, Samples = 12, WritesOfSample = 5_000;
    private const long Budget = 64 << 20;

    // The first number overfills the cache. The indexes of the second still fit into their part of the budget.
    private const int FewKeys = 400_000, ManyKeys = 2_000_000;

    public static Task<IReadOnlyList<Mark>> MeasureAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        LocalNode.MeasureAsync(plan, Budget, async (services, folder) =>
        {
            (long heap, _) = await GrowAsync(services, 0, FewKeys, cancellationToken);
            (long largerHeap, long indexes) = await GrowAsync(services, FewKeys, ManyKeys, cancellationToken);
            double held = (largerHeap - heap) / (double)(ManyKeys - FewKeys), cached = indexes / (double)ManyKeys;
            return
            [
                Mark.Beside($"a cold key with {ValueBytes} bytes: growth of the live heap; cached indexes and filters",
                    $"{Mark.Text(held, "B")}; {Mark.Text(cached, "B")}"),
                Mark.AtMost("memory for a cold key", Math.Max(0, held) + cached, 8, "B"),
            ];
        }, cancellationToken);

    private static async Task<(long Heap, long Indexes)> GrowAsync(
        IServiceProvider services, int from, int to, CancellationToken cancellationToken)
    {
        IClerk clerk = services.GetRequiredService<IClerk>();
        byte[] value = new byte[ValueBytes];
        await ForEachAsync(to - from, i => clerk.PutAsync(KnownData.KeyOf(from + i), value), cancellationToken);

        // The log and the changes rise and fall with the checkpoints, so the smallest heap counts. Random writes read the indexes, too.
        long heap = long.MaxValue, indexes = 0;
        for (int sample = 0; sample < Samples; sample++)
        {
            await ForEachAsync(WritesOfSample, _ => clerk.PutAsync(KnownData.KeyOf(Random.Shared.Next(to)), value), cancellationToken);
            heap = Math.Min(heap, GC.GetTotalMemory(forceFullCollection: true));
            indexes = Math.Max(indexes, services.GetRequiredService<NodeService>().IndexCacheBytes);
        }

        SizeOptions.Say($"{to} keys: {heap / 1e6:F1} MB of live heap, with {indexes / 1e6:F1} MB of indexes and filters");
        return (heap, indexes);
    }
}

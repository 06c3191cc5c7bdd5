using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;

namespace Quorleans.Benchmarks.Storage;

/// <summary>The disk space of a million JSON states: runs and manifests, without the log.</summary>
internal static class JsonDiskPart
{
    private const int States = 1_000_000;

    public static Task<IReadOnlyList<Mark>> MeasureAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        LocalNode.MeasureAsync(plan, 4 * plan.BudgetBytes, async (services, folder) =>
        {
            IClerk clerk = services.GetRequiredService<IClerk>();
            long bytes = 0, disk = 0;
            await LocalNode.ForEachAsync(States, i =>
            {
                byte[] state = JsonStates.Of(i);
                Interlocked.Add(ref bytes, state.Length);
                return clerk.PutAsync(JsonStates.KeyOf(i), state);
            }, cancellationToken);

            // More log than a checkpoint needs: once to write the last states, and once to free the inputs of the last merges.
            byte[] zeros = new byte[1_000_000];
            for (int round = 0; round < 2; round++)
            {
                for (int i = 0; i < 40; i++) await clerk.PutAsync("zeros"u8.ToArray(), zeros, cancellationToken);
                for (long before = -1; before != disk; (before, disk) = (disk, BytesOf(folder, "run-*") + BytesOf(folder, "*.snap")))
                    await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            }

            return
            [
                Mark.Beside("a million JSON states: size; disk", $"{Mark.Text(bytes / 1e6, "MB")}; {Mark.Text(disk / 1e6, "MB")}"),
                Mark.AtMost("  against their size", (double)disk / bytes, 0.4, "×"),
            ];
        }, cancellationToken);

    private static long BytesOf(string folder, string pattern) =>
        new DirectoryInfo(folder).EnumerateFiles(pattern, SearchOption.AllDirectories).Sum(static file => file.Exists ? file.Length : 0);
}

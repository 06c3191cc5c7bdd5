using Quorleans.Tests.Shared.Capacity;

namespace Quorleans.Benchmarks.Storage;

/// <summary>One node with much data and with little: its restart after a kill, and the bytes that it writes.</summary>
internal static class RestartPart
{
    private const long SmallBytes = 100_000_000;

    // The log to replay is anything from empty to a checkpoint's worth, so the kills come at even steps between the two.
    private const int WritesOfCheckpoint = 32 << 10;

    public static async Task<IReadOnlyList<Mark>> MeasureAsync(StoragePlan plan, CancellationToken cancellationToken)
    {
        long smallBytes = Math.Min(SmallBytes, plan.LargeBytes / 10);
        (double small, _) = await MeasureAsync(plan, smallBytes, cancellationToken);
        (double large, double written) = await MeasureAsync(plan, plan.LargeBytes, cancellationToken);
        string much = Mark.Text(plan.LargeBytes / 1e9, "GB"), little = Mark.Text(smallBytes / 1e6, "MB");
        string writes = $"bytes written for each byte put, log included, overwriting {much}";
        return
        [
            Mark.Beside($"restart after kill -9, to the first answer: {little}; {much}",
                $"{Mark.Text(small, "s")}; {Mark.Text(large, "s")}"),
            Mark.AtMost($"restart with {much}, against {little}", large / small, 2, "×"),
            written > 0 ? Mark.AtMost(writes, written, 8, "") : new Mark(writes, "the system does not count them here", "≤ 8", false),
        ];
    }

    private static Task<(double Seconds, double Written)> MeasureAsync(StoragePlan plan, long bytes, CancellationToken cancellationToken) =>
        plan.InFolderAsync("restart", async folder =>
        {
            SizeOptions.Say($"one node with {bytes / 1e6:F0} MB");
            await using CapacityNode node = new(folder, plan.Silo, plan.HeapBytes, new(bytes, StoragePlan.ValueBytes), SizeOptions.Say);
            await node.StartAsync(cancellationToken);
            await node.WriteAllAsync("load", cancellationToken);
            CapacityStep overwrite = await node.WriteAllAsync("overwrite", cancellationToken);
            List<double> seconds = [];
            for (int round = 0; round < plan.Rounds; round++)
                seconds.Add((await node.CrashAsync(WritesOfCheckpoint / plan.Rounds, cancellationToken)).TotalSeconds);
            return (Percentiles.Of(seconds, 50), overwrite.WrittenPerByte);
        });
}

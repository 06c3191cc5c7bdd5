namespace Quorleans.Growth;

/// <summary>Stores the orders in five phases, each beside one fault, and then looks for all of them.</summary>
internal sealed class GrowthRun(ShopCluster cluster, int orders, int keptMebibytes)
{
    private readonly ShopClient _shop = new(cluster);

    public async Task RunAsync()
    {
        Fault[] faults =
        [
            new("the leader moved to n2", () => cluster.MoveLeaderAsync("n2")),
            new("n2 was killed", () => cluster.RestartAsync("n2", losesDisk: false)),
            new("the leader moved to n1", () => cluster.MoveLeaderAsync("n1")),
            new("the disk of n3 was replaced", () => cluster.RestartAsync("n3", losesDisk: true)),
            new("the leader moved to n3", () => cluster.MoveLeaderAsync("n3")),
        ];
        await cluster.StartAsync("n1", "n2", "n3");
        int stored = 0;
        for (int phase = 1; phase <= faults.Length; phase++)
        {
            int end = (int)((long)orders * phase / faults.Length);
            await StoreAsync(stored, end, faults[phase - 1]);
            stored = end;
        }

        await _shop.CheckAsync(orders);
    }

    private async Task StoreAsync(int first, int end, Fault fault)
    {
        int middle = first + ((end - first) / 2);
        TaskCompletionSource halfway = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task writes = _shop.ForBatchesAsync(first, end, async (node, batch) =>
        {
            if (batch.End > middle) halfway.TrySetResult();
            await cluster.RequestAsync(node, $"/keep/{(long)keptMebibytes * batch.End / orders}");
            await cluster.RequestAsync(node, $"/place/{batch}");
        });
        await _shop.WatchAsync(Task.WhenAny(halfway.Task, writes));
        await fault.InjectAsync();
        await _shop.WatchAsync(writes);
        _shop.Say($"{end} orders; {fault.Name}; at most {cluster.PeakResidentBytes() >> 20} MiB resident, with mapped files");
    }

    private sealed record Fault(string Name, Func<Task> InjectAsync);
}

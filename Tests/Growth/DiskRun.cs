using System.Text.Json.Nodes;
using Quorleans.Chaos;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Growth;

/// <summary>Lets a store outgrow its disks: three nodes fill up, nine take over, lose a zone, are restored, and become seven.</summary>
internal sealed class DiskRun : IAsyncDisposable
{
    private const int OrdersOfStep = 1500;
    private static readonly string[] Nodes = [.. Enumerable.Range(1, 9).Select(static number => $"n{number}")];
    private readonly Dictionary<string, IDisposable> _mounts = [];
    private readonly ShopCluster _cluster;
    private readonly ShopClient _shop;
    private readonly int _mebibytes;
    private int _orders;

    public DiskRun(string folder, Container container, int mebibytes)
    {
        Environment.SetEnvironmentVariable(Order.AllLong, "1");
        _mebibytes = mebibytes;
        _cluster = new ShopCluster(folder, container, Nodes.Length)
        {
            Settings = static node =>
            [
                $"--Orleans:Quorleans:Zone={ZoneOf(node)}", "--Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:20",

                // The log grows with the budget, and would take most of a small disk.
                $"--Orleans:Quorleans:MemoryBudgetBytes={128 << 20}",
            ],
        };
        _shop = new ShopClient(_cluster);
    }

    public async Task RunAsync()
    {
        MountEmptyDisks();
        await _cluster.StartAsync(Nodes[..3]);
        await AwaitRestorePointAsync(DateTimeOffset.MinValue, allowedGaps: 0);
        while (!await IsFillingAsync()) await StoreAsync(_orders + OrdersOfStep);
        Say("three disks are filling up");

        int ofOneDisk = _orders;
        await _cluster.StartAsync(Nodes[3..]);
        await AwaitRestAsync("nine nodes share the data");
        await StoreAsync(2 * ofOneDisk);
        Say("the store has twice as much");

        await _cluster.KillAsync(Array.FindAll(Nodes, static node => ZoneOf(node) == "c"));
        await StoreAsync(_orders + OrdersOfStep);
        await AwaitRestorePointAsync(DateTimeOffset.UtcNow, allowedGaps: 0);
        await _cluster.VerifyAsync("archive", "verify");
        Say("a zone is lost, and the archive has all writes");

        await _cluster.KillAsync([.. _cluster.Nodes]);
        DateTimeOffset lost = DateTimeOffset.UtcNow;
        await RestoreAsync();
        foreach (string node in Nodes) Mount(node, $"remount,size={3 * _mebibytes}m");
        foreach (string node in Nodes[7..].Reverse())
        {
            await _cluster.KillAsync(node);
            await AwaitRestAsync($"{node} has left");
        }

        // The time without any disk is the only gap.
        await AwaitRestorePointAsync(lost, allowedGaps: 1);
        await _shop.CheckAsync(_orders);
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Unmount();
    }

    private static string ZoneOf(string node) => "abc"[Nodes.IndexOf(node) % 3].ToString();

    private async Task RestoreAsync()
    {
        MountEmptyDisks();
        string[] restore = ["archive", "restore", "--archive", _cluster.Archive, "--plan", $"{_cluster.Archive}.plan"];
        string nodes = string.Join(',', Nodes.Select(static node => $"{node}={ZoneOf(node)}"));
        await _cluster.VerifyAsync([.. restore, "--adopt", "--nodes", nodes]);
        foreach (string node in Nodes) await _cluster.VerifyAsync([.. restore, "--node", node, "--to", _cluster.DataOf(node)]);
        Say("nine new disks are restored");
        await _cluster.StartAsync(Nodes);
        await AwaitRestAsync("the restored cluster runs");
    }

    private async Task StoreAsync(int end)
    {
        await _shop.WatchAsync(_shop.ForBatchesAsync(_orders, end, (node, batch) => _cluster.RequestAsync(node, $"/place/{batch}")));
        _orders = end;
    }

    private async Task<bool> IsFillingAsync() => (await _cluster.ReadStatusAsync())["alarms"]!.AsArray()
        .Any(static alarm => $"{alarm!["kind"]}" is "disks-filling" or "disk-space" or "disk-full");

    // A restored store begins with a new base. Until that is complete, `archive verify` rightly fails.
    private async Task AwaitRestorePointAsync(DateTimeOffset since, int allowedGaps)
    {
        (DateTimeOffset From, DateTimeOffset To)[] times = [];
        if (!await Poll.UntilAsync(HasPointAsync, TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(10)))
            throw new TimeoutException($"Expected a restore point after {since:O}: {(await _cluster.ReadStatusAsync())["alarms"]}");
        if (times.Length > allowedGaps + 1)
            throw new InvalidOperationException($"The archive has a gap. It restores only {string.Join(", ", times)}.");
        Say("the archive has a new restore point, and no gap");

        async Task<bool> HasPointAsync() => (times = await _cluster.ReadRestorableTimesAsync()) is [.., var last] && last.To >= since;
    }

    // At rest, each group has three replicas on running nodes, and all of those have data.
    private async Task AwaitRestAsync(string result)
    {
        JsonNode? status = null;
        if (!await Poll.UntilAsync(IsAtRestAsync, TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(10)))
            throw new TimeoutException($"Expected that {result}: {status?["autopilot"]}{status?["moves"]}{status?["alarms"]}");
        Say(result);

        async Task<bool> IsAtRestAsync()
        {
            status = await _cluster.ReadStatusAsync();
            JsonNode[] groups = [.. status["groups"]!.AsArray().OfType<JsonNode>()];
            bool hasNoPlan = status["autopilot"]?["steps"] is JsonArray and [] && status["autopilot"]?["waits"] is JsonArray and [];
            bool areComplete = groups.All(static group => group["replicas"]!.AsArray().Count == 3);

            // The page lists no move while the controller is too busy to answer, so only the shares show that the moves have ended.
            int[] shares = [.. groups.Select(static group => (int)group["shards"]!).Where(static shards => shards > 0)];
            bool isEven = shares.Length > 0 && shares.Max() <= 2 * shares.Min();
            HashSet<string> withData =
            [
                .. from one in groups
                   where (int)one["shards"]! > 0
                   from replica in one["replicas"]!.AsArray()
                   select $"{replica["node"]}",
            ];
            bool isShared = isEven && withData.SetEquals(_cluster.Nodes);
            return status["moves"] is JsonArray { Count: 0 } && hasNoPlan && areComplete && isShared;
        }
    }

    private void Say(string text)
    {
        IEnumerable<long> used = from node in Nodes
                                 let disk = new DriveInfo(_cluster.DataOf(node))
                                 select (disk.TotalSize - disk.TotalFreeSpace) >> 20;
        _shop.Say($"{_orders} orders; {text}; MiB used: {string.Join(' ', used)}");
    }

    private void MountEmptyDisks()
    {
        Unmount();
        foreach (string node in Nodes)
        {
            Directory.CreateDirectory(_cluster.DataOf(node));
            Mount(node, $"size={_mebibytes}m,mode=700");
            _mounts[node] = ExitGuard.Add($"umount -l '{_cluster.DataOf(node)}'");
        }
    }

    private void Mount(string node, string options)
    {
        if (Tool.Run("mount", "-t", "tmpfs", "-o", options, "tmpfs", _cluster.DataOf(node)) is { } problem)
            throw new InvalidOperationException($"Small disks need root, or 'unshare -rm': {problem}");
    }

    private void Unmount()
    {
        foreach ((string node, IDisposable guard) in _mounts)
        {
            Tool.Run("umount", "-l", _cluster.DataOf(node));
            guard.Dispose();
        }

        _mounts.Clear();
    }
}

namespace Quorleans.Simulation;

/// <summary>Faults of disks.</summary>
internal static class DiskFaults
{
    private const long CrawlUs = 200_000;

    internal static IReadOnlyList<Fault> All { get; } =
    [
        new("slow disk", "disk", SlowDisk),
        new("slow snapshot files", "disk", SlowFiles),
        new("hung disk", "disk", HungDisk),
        new("failing sync", "disk", f => Failing(f, (disk, fails) => disk.FailSyncs = fails)),
        new("failing write", "disk", f => Failing(f, (disk, fails) => disk.FailWrites = fails)),
        new("full disk", "disk", FullDisk),
        new("damage at rest", "disk", DamageAtRest) { LosesDisks = true },
    ];

    /// <summary>Disks that stay sick for long enough to cost a leadership.</summary>
    internal static IReadOnlyList<Fault> Lasting { get; } =
    [
        new("hung reads", "disk", f => Sick(f, (times, _, untilUs) => times.ReadsHangUntilUs = untilUs)),
        new("hung writes of files", "disk", f => Sick(f, (times, _, untilUs) => times.FilesHangUntilUs = untilUs)),
        new("crawling reads", "disk", f => Sick(f, (times, isOn, _) => times.LeastReadUs += isOn ? CrawlUs : -CrawlUs)),
        new("crawling writes", "disk", f => Sick(f, (times, isOn, _) => times.WriteUs += isOn ? CrawlUs : -CrawlUs)),
    ];

    private static bool Sick(FaultInjector f, Action<DiskTimes, bool, long> change)
    {
        DiskTimes times = (f.Leader is { } leader && f.Random.OneIn(2) ? leader : f.Random.Of(f.Nodes)).DiskTimes;
        long us = f.Random.Between(500_000, 3_500_000), untilUs = f.World.NowUs + us;
        change(times, true, untilUs);
        return f.Until(us, () => change(times, false, untilUs));
    }

    private static bool SlowDisk(FaultInjector f)
    {
        DiskTimes times = f.Random.Of(f.Nodes).DiskTimes;
        long by = f.Random.Between(1_000, 150_000);
        times.SyncUs += by;
        return f.For(() => times.SyncUs -= by);
    }

    /// <summary>Log entries overtake snapshots that were begun before them, and checkpoints overtake fetches.</summary>
    private static bool SlowFiles(FaultInjector f)
    {
        DiskTimes times = f.Random.Of(f.Nodes).DiskTimes;
        long by = f.Random.Between(20_000, 1_500_000);
        (times.AsideUs, times.ReadUs) = (times.AsideUs + by, times.ReadUs + (by / 4));
        return f.For(() => (times.AsideUs, times.ReadUs) = (times.AsideUs - by, times.ReadUs - (by / 4)));
    }

    private static bool HungDisk(FaultInjector f)
    {
        f.Random.Of(f.Nodes).DiskTimes.HangsUntilUs = f.World.NowUs + f.Duration();
        return true;
    }

    /// <summary>The node stops by itself at the first error. It is started again by its supervisor, or its machine is.</summary>
    private static bool Failing(FaultInjector f, Action<SimulatedDisk, bool> fail)
    {
        SimulatedNode node = f.Random.Of(f.Nodes);
        fail(node.Disk, true);
        return f.For(() =>
        {
            fail(node.Disk, false);
            f.Supervise(node, (UnsyncedFate)f.Random.Below(3));
        });
    }

    private static bool FullDisk(FaultInjector f)
    {
        SimulatedNode node = f.Random.Of(f.Nodes);
        if (node.Disk.IsCrashed) return false;
        node.Disk.Capacity = node.Disk.UsedBytes + f.Random.Between(0, 20_000);
        return f.For(() => node.Disk.Capacity = long.MaxValue);
    }

    /// <summary>
    /// Flips a bit in a file of a stopped node whose log had recorded everything as durable; docs/guarantees.md describes the other cases. Affects no more
    /// nodes than the group can lose.
    /// </summary>
    private static bool DamageAtRest(FaultInjector f)
    {
        if (f.Running() is not { } node || f.CoreOf(node) is null || node.HasStopped || !f.CanLose(node)) return false;
        if (node.Log is not { IsInFlight: false, HasPending: false, NeedsSeal: false, DurableSequence: > 1 }) return false;
        node.Crash(UnsyncedFate.Kept);

        // A start does not read the runs. A fetch, a merge, a transfer or the scrub finds their damage later.
        List<string> files = [.. node.Disk.List().Where(name => node.Disk.LengthOf(name) > 0)];
        if (files.Count > 0)
        {
            string file = f.Random.Of(files);
            // The first pages are the ones in use.
            long offset = f.Random.Between(0, f.Random.OneIn(4) ? node.Disk.LengthOf(file) : Math.Min(32 << 10, node.Disk.LengthOf(file)));
            node.Disk.Corrupt(file, offset, (byte)(1 << f.Random.Below(8)));
            f.World.Trace?.Line($"{node.Name}: a bit rots in {file} at {offset}");
            node.Damaged.Add(file);
            if (!file.StartsWith("run-", StringComparison.Ordinal)) f.Checker.Damaged.Add(node);
            f.Checker.GoneDisks.Add(node.NodeId);
        }

        f.StartLater(node, f.Duration());
        return true;
    }
}

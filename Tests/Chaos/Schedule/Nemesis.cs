using Quorleans.Tests.Shared;

namespace Quorleans.Chaos;

/// <summary>Injects faults of processes, disks and the network. Every fault is undone before its lane continues, also if the run ends meanwhile.</summary>
/// <param name="world">The processes.</param>
/// <param name="admin">Knows the leaders.</param>
/// <param name="log">Receives events.</param>
/// <param name="application">The application's clients; null for the server.</param>
internal sealed class Nemesis(ChaosWorld world, Administration admin, Log log, ApplicationLoad? application = null)
{
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(1), WholeTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan ClockCache = TimeSpan.FromSeconds(2);
    private volatile bool _forbidsCuts;
    private int _cuts, _jumps;

    /// <summary>When a disk was last full, as <see cref="Environment.TickCount64"/>.</summary>
    public long LastDiskFull { get; private set; } = long.MinValue / 2;

    /// <summary>Carries out a fault.</summary>
    /// <returns>Whether it was possible.</returns>
    public async Task<bool> DoAsync(Step step, CancellationToken stop)
    {
        Partitions? partitions = application?.Api.Partitions;
        Partitions.Fault fault = new(partitions?.Now ?? default);
        bool isDone = await InjectAsync(step, fault, stop);
        if (isDone) partitions?.Add(fault);
        return isDone;
    }

    private Task<bool> InjectAsync(Step step, Partitions.Fault fault, CancellationToken stop) => step.Kind switch
    {
        FaultKind.Kill => OnANodeAsync(step, KillAsync, stop),
        FaultKind.Pause => OnANodeAsync(step, PauseAsync, stop),
        FaultKind.Restart => OnANodeAsync(step, RestartAsync, stop),
        FaultKind.DiskFull => FillAsync(step, stop),
        FaultKind.KillAll => KillAllAsync(step, stop),
        FaultKind.StopAll => StopAllAsync(step, stop),
        FaultKind.LostDisk => LoseDiskAsync(step, stop),
        FaultKind.ClockJump => OnAMachineAsync(step, JumpAsync, stop),
        FaultKind.DiskHang => OnAMachineAsync(step, HangAsync, stop),
        FaultKind.Peak => PeakAsync(step, stop),
        FaultKind.Cut => CutAsync(step, both: true, fault, stop),
        FaultKind.CutOneWay => CutAsync(step, both: false, fault, stop),
        _ => throw new ArgumentOutOfRangeException(nameof(step)),
    };

    private async Task<bool> PeakAsync(Step step, CancellationToken stop)
    {
        await application!.Peaks.RunAsync(step, stop);
        return true;
    }

    private async Task<bool> OnANodeAsync(Step step, Func<ChaosNode, Step, CancellationToken, Task> act, CancellationToken stop)
    {
        // Failures of leaders have the greatest effect, so half of the targets are leaders.
        string? leader = step.Second % 2 == 0 ? await admin.FindLeaderAsync(step.Third, stop) : null;
        int first = leader is null ? step.First % world.Nodes.Count : world.Nodes.First(node => node.Name == leader).Number;
        for (int i = 0; i < world.Nodes.Count; i++)
        {
            ChaosNode node = world.Nodes[(first + i) % world.Nodes.Count];
            if (!node.TryTake()) continue;
            try
            {
                if (!world.Cluster.Has(node.Name) || world.Cluster[node.Name].HasExited) continue;
                await act(node, step, stop);
                return true;
            }
            finally
            {
                node.Release();
            }
        }

        return false;
    }

    // A stop of all holds every node for a while.
    private async Task<bool> OnAMachineAsync(Step step, Func<ChaosNode, Step, CancellationToken, Task> act, CancellationToken stop) =>
        world.Machines!.Permits(step.Kind) && await WaitAsync(() => OnANodeAsync(step, act, stop), stop);

    // By ten seconds to eleven days.
    private async Task JumpAsync(ChaosNode node, Step step, CancellationToken stop)
    {
        long seconds = (long)Math.Pow(10, 1 + (step.First % 501 / 100.0)) * (++_jumps % 2 == 0 ? -1 : 1);
        TimeSpan time = step.For(5, 30);
        log.Say($"the clock of {node.Name} jumps by {seconds:+0;-0} s, for {time.TotalSeconds:F1} s");
        world.Machines!.SetClock(node.Name, seconds);
        await Pause.ForAsync(time, stop);
        world.Machines.SetClock(node.Name, 0);
        // The next wrong clock must not overlap this one, which the process still has in its cache.
        await Pause.ForAsync(ClockCache, CancellationToken.None);
    }

    private async Task HangAsync(ChaosNode node, Step step, CancellationToken stop)
    {
        TimeSpan time = step.For(3, 30);
        log.Say($"the disk of {node.Name} hangs, for {time.TotalSeconds:F1} s");
        world.Machines!.SetHanging(node.Name, true);
        await Pause.ForAsync(time, stop);
        world.Machines.SetHanging(node.Name, false);
    }

    private async Task KillAsync(ChaosNode node, Step step, CancellationToken stop)
    {
        TimeSpan down = step.For(0, 8);
        log.Say($"kill {node.Name}, for {down.TotalSeconds:F1} s");
        await world.KillAsync(node);
        await Pause.ForAsync(down, stop);
        await world.StartAsync(node);
    }

    private async Task PauseAsync(ChaosNode node, Step step, CancellationToken stop)
    {
        TimeSpan time = Outage(step, 3, 20);
        log.Say($"pause {node.Name} for {time.TotalSeconds:F1} s");
        await world.Cluster[node.Name].SignalAsync("STOP");
        try
        {
            await Pause.ForAsync(time, stop);
        }
        finally
        {
            await world.Cluster[node.Name].SignalAsync("CONT");
        }
    }

    private async Task RestartAsync(ChaosNode node, Step step, CancellationToken stop)
    {
        log.Say($"restart {node.Name}");
        await world.StopAsync(node);
        await Pause.ForAsync(step.For(0, 2), stop);
        await world.StartAsync(node);
    }

    private async Task<bool> FillAsync(Step step, CancellationToken stop)
    {
        ChaosNode? node = world.Nodes.FirstOrDefault(static node => node.Disk is not null);
        if (node is null || !node.TryTake()) return false;
        try
        {
            TimeSpan time = step.For(3, 12);
            log.Say($"fill the disk of {node.Name}, for {time.TotalSeconds:F1} s");
            LastDiskFull = long.MaxValue;
            node.Disk!.Fill();
            await Pause.ForAsync(time, stop);
            node.Disk.Empty();
            return true;
        }
        finally
        {
            LastDiskFull = Environment.TickCount64;
            node.Release();
        }
    }

    private async Task<bool> KillAllAsync(Step step, CancellationToken stop)
    {
        ChaosNode[] taken = [.. world.Nodes.Where(static node => node.TryTake())];
        try
        {
            log.Say($"kill {string.Join(", ", taken.Select(static node => node.Name))} at once");
            await Task.WhenAll(taken.Select(world.KillAsync));
            await Pause.ForAsync(step.For(0, 3), stop);
            await Task.WhenAll(taken.Select(world.StartAsync));
            return taken.Length > 0;
        }
        finally
        {
            foreach (ChaosNode node in taken) node.Release();
        }
    }

    // Writes in OnDeactivateAsync are promised only while the store has a majority, so no cut may overlap the stop.
    private async Task<bool> StopAllAsync(Step step, CancellationToken stop)
    {
        _forbidsCuts = true;
        List<ChaosNode> taken = [];
        try
        {
            if (!await WaitAsync(async () => Volatile.Read(ref _cuts) == 0 && await application!.Api.IsWholeAsync(), stop)) return false;
            // The supervisor holds a node for a moment.
            foreach (ChaosNode node in world.Nodes)
                if (await WaitAsync(() => Task.FromResult(node.TryTake()), stop)) taken.Add(node);
            if (taken.Count < world.Nodes.Count) return false;
            bool isGraceful = await application!.Drafts.EditBeforeAsync(async () =>
            {
                log.Say($"stop all at once");
                return (await Task.WhenAll(taken.Select(world.StopAsync))).All(static isGraceful => isGraceful);
            });
            log.Say($"all have stopped{(isGraceful ? "" : ", but not gracefully")}");
            _forbidsCuts = false;
            await Pause.ForAsync(step.For(0, 3), stop);
            await Task.WhenAll(taken.Select(world.StartAsync));
            return true;
        }
        finally
        {
            _forbidsCuts = false;
            foreach (ChaosNode node in taken) node.Release();
        }
    }

    // Only this lane removes disks, so the other copies stay whole between the question and the loss.
    private async Task<bool> LoseDiskAsync(Step step, CancellationToken stop) =>
        await WaitAsync(application!.Api.IsWholeAsync, stop) && await OnANodeAsync(step, async (node, _, _) =>
        {
            log.Say($"{node.Name} loses its disk");
            await world.KillAsync(node);
            Directory.Delete(node.Data!, recursive: true);
            await Pause.ForAsync(step.For(0, 8), stop);
            await world.StartAsync(node);
        }, stop);

    // With Orleans' defaults, a silo is evicted after a minute of silence. A fifth of an application's outages last that long.
    private TimeSpan Outage(Step step, double shortest, double longestOfServer) =>
        application is null ? step.For(shortest, longestOfServer) : (step with { Length = step.Length * step.Length }).For(shortest, 95);

    private static async Task<bool> WaitAsync(Func<Task<bool>> condition, CancellationToken stop)
    {
        bool holds = false;
        await Poll.UntilAsync(
            async () => stop.IsCancellationRequested || (holds = await condition()), Look, WholeTimeout, CancellationToken.None);
        return holds;
    }

    private async Task<bool> CutAsync(Step step, bool both, Partitions.Fault fault, CancellationToken stop)
    {
        if (world.Network is not { } network) return false;
        int count = world.Nodes.Count;
        int one = step.First % count;
        // From all others, from one other, or from the clients.
        int[] others = (step.Second % 5) switch
        {
            0 or 1 => [.. Enumerable.Range(0, count).Where(other => other != one)],
            2 or 3 => [(one + 1 + (step.Third % (count - 1))) % count],
            _ => [Network.ClientSide],
        };
        bool outwards = step.Third % 2 == 0;
        TimeSpan time = Outage(step, 1, 12);
        string from = string.Join(", ", others.Select(other => other == Network.ClientSide ? "clients" : world.Nodes[other].Name));
        List<(int From, int To)> cuts = [];
        Interlocked.Increment(ref _cuts);
        try
        {
            if (_forbidsCuts) return false;
            string how = both ? "from" : outwards ? "one way, to" : "one way, from";
            log.Say($"cut {world.Nodes[one].Name} {how} {from}, for {time.TotalSeconds:F1} s");
            foreach (int other in others)
            {
                if (both || outwards) Cut(one, other);
                if (both || !outwards) Cut(other, one);
            }

            if (both && others.Length == count - 1) fault.IsolatedHost = one;
            await Pause.ForAsync(time, stop);
            return true;
        }
        finally
        {
            foreach ((int a, int b) in cuts) network.Heal(a, b);
            Interlocked.Decrement(ref _cuts);
        }

        void Cut(int a, int b)
        {
            network.Cut(a, b);
            cuts.Add((a, b));
        }
    }
}

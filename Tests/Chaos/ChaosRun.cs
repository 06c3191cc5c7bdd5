using System.Diagnostics;
using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.Client;
using Quorleans.Client.Commands;
using Quorleans.Client.Workload;
using Quorleans.KeyValue;
using Quorleans.Linearizability;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Chaos;

/// <summary>One run: a cluster, a workload, and lanes of faults. Then all faults end, and everything is checked.</summary>
/// <param name="options">The options.</param>
/// <param name="log">Receives events.</param>
internal sealed class ChaosRun(ChaosOptions options, Log log)
{
    private const int Keys = 48;
    private const int Transactions = 10;
    private const int FirstMoves = 4;
    private const int Checker = 1_000_000;
    private static readonly TimeSpan Progress = TimeSpan.FromSeconds(30);
    // Leaves processors to the nodes that start.
    private static readonly TimeSpan BetweenOperations = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);
    private ArchiveServer? _archive;

    // Cold data may still have to move, or to reach a new replica. With Orleans' defaults, a silo tries to join for five minutes, and
    // reads its reminders every five minutes.
    private TimeSpan HealTimeout => TimeSpan.FromMinutes(options.IsApplication ? 8 : 3 + (options.DataMegabytes / 200));

    /// <summary>Runs.</summary>
    /// <returns>The exit status.</returns>
    public async Task<int> RunAsync(Interruption interruption)
    {
        string folder = Directory.CreateTempSubdirectory(string.Create(CultureInfo.InvariantCulture, $"quorleans-chaos-{Environment.ProcessId}-")).FullName;
        log.Open(Path.Combine(folder, "chaos.log"));
        log.Say($"seed {options.Seed}, {options.Nodes} nodes, {options.Duration.TotalMinutes:0.##} minutes, {options.Clients} clients; {folder}");
        bool isDone = false;
        try
        {
            await using ChaosWorld world = ChaosWorld.Build(options, folder, log);
            interruption.Ending = world.Abandon;
            if (options.HasArchive && Minio.Program is null)
                throw new InvalidOperationException("--archive needs minio on the PATH; see .ci/cloud-servers.");
            await using ArchiveServer? archive = _archive = options.HasArchive ? new(world, log) : null;
            if (archive is not null) await archive.StartAsync();
            await world.GrowAsync(options.Grows ? 3 : options.Nodes, interruption.Token);
            log.Say($"{world.Nodes.Count} nodes are up, at {TimeProvider.System.GetLocalNow():HH:mm:ss.f}");
            await (options.IsApplication ? RunApplicationAsync(world, interruption.Token) : RunServerAsync(world, interruption.Token));
            isDone = !interruption.IsRequested;
        }
        catch (OperationCanceledException) when (interruption.IsRequested)
        {
            // Before the workload ran; there is nothing to check.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            log.Violate($"the run itself failed: {e}");
        }

        bool isGood = log.Violations.Count == 0;
        foreach (string violation in log.Violations) log.Say($"  violation: {violation.Split('\n')[0]}");
        if (isGood && !options.Keep)
        {
            log.Close();
            Directory.Delete(folder, recursive: true);
        }
        else
        {
            log.Say($"history and logs are kept: {folder}");
        }

        Console.Out.WriteLine(isGood ? isDone ? "No violation." : "No violation until it was interrupted." : "VIOLATED.");
        Console.Out.WriteLine($"The same schedule again: {options.Command}");
        return !isGood ? 1 : isDone ? 0 : Interruption.ExitCode;
    }

    private async Task RunApplicationAsync(ChaosWorld world, CancellationToken interrupted)
    {
        using Api api = new([.. world.Nodes.Select(node => world.Cluster.Http(node.Name))], HealTimeout, log);
        await using (ICluster operators = await world.ConnectAsync(interrupted))
        {
            // Three nodes have one group by default. With more, the transactions of indexes span groups.
            Administration admin = new(operators, world.Cluster.Nodes, log) { KeepsGroups = true };
            if (!options.Grows && !options.Without.Contains(FaultKind.Shards)) await admin.JoinAllAsync(interrupted);
            await using ApplicationLoad load = new(api, options, log);
            Nemesis nemesis = new(world, admin, log, load);
            TimeSpan beforeGrowth = options.Grows ? options.Duration / 4 : TimeSpan.Zero;
            if (options.Grows)
            {
                await InjectAsync(world, nemesis, admin, null, beforeGrowth, () => load.Progress, interrupted);
                await GrowAsync(world, api, interrupted);
            }

            await InjectAsync(world, nemesis, admin, null, options.Duration - beforeGrowth, () => load.Progress, interrupted);
            await load.CheckAsync();
        }

        if (!await api.WaitAsync(api.IsWholeAsync)) log.Violate("not every group has three current copies after the last fault");
        // A new client, because silos with Orleans' defaults keep the responses for a lost connection for a minute.
        await using ICluster client = await world.ConnectAsync(CancellationToken.None);
        await SettleAsync(client, CancellationToken.None);
        int replicas = await CompareReplicasAsync(client, await client.Shards.GetMapAsync(CancellationToken.None));
        log.Say($"{replicas} replicas compared");
        if (_archive is not null) await _archive.CheckAsync(api, client, options.Seed);
        SayCounts();
        log.Say($"{api.Partitions.Summary}");
    }

    // The autopilot creates groups only in a calm cluster. The faults resume as soon as it has, and so they meet the moving shards.
    private async Task GrowAsync(ChaosWorld world, Api api, CancellationToken interrupted)
    {
        await world.GrowAsync(options.Nodes, interrupted);
        api.Hosts = [.. world.Cluster.Nodes.Select(world.Cluster.Http)];
        await using ICluster client = await world.ConnectAsync(interrupted);
        if (await Poll.UntilAsync(HasGroupsAsync, Look, HealTimeout, interrupted)) log.Say($"shards move to {options.Nodes} groups");
        else log.Violate("the autopilot has made no groups for the new nodes");

        async Task<bool> HasGroupsAsync() => (await client.Shards.GetMapAsync(interrupted)).Groups.Length == options.Nodes;
    }

    private async Task RunServerAsync(ChaosWorld world, CancellationToken interrupted)
    {
        await using ICluster client = await world.ConnectAsync(interrupted);
        await using ICluster operators = await world.ConnectAsync(interrupted);
        Jobs jobs = new(operators.Jobs, log, world.Folder, options.Seed);
        jobs.Prepare();
        Administration admin = new(operators, world.Cluster.Nodes, log) { KeepsGroups = options.DataMegabytes > 0 };
        Nemesis nemesis = new(world, admin, log);
        ColdData? cold = options.DataMegabytes > 0 ? new(world, options.DataMegabytes * 1_000_000L, log) : null;
        if (cold is not null)
        {
            await admin.JoinAllAsync(interrupted);
            await SettleAsync(operators, interrupted);
            await cold.LoadAsync(interrupted);
        }

        ShardMap first = await operators.Shards.GetMapAsync(interrupted);

        // Shards with cold data move during the first faults even of a short round.
        bool mustMove = cold is not null && !options.Without.Contains(FaultKind.Shards);
        for (int i = 0; mustMove && i < FirstMoves; i++)
        {
            Step move = new(FaultKind.Shards, TimeSpan.Zero, 0, 0, i * first.Shards.Length / FirstMoves, i);
            if (await admin.DoAsync(move, interrupted)) log.Count(Name(FaultKind.Shards));
        }

        string path = Path.Combine(world.Folder, "history.jsonl");
        MonotonicClock clock = new(TimeProvider.System);
        await using HistoryWriter history = HistoryWriter.Create(path);
        if (!OperationMix.TryParse(OperationMix.Default, out OperationMix? mix, out string? problem)) throw new InvalidOperationException(problem);
        WorkloadOptions workload = new()
        {
            // Ended by its token.
            Clients = options.Clients, Keys = Keys, Duration = TimeSpan.FromDays(30), Mix = mix, TxnPercent = Transactions, Seed = options.Seed, Pause = BetweenOperations,
        };
        using CancellationTokenSource endWork = new();
        Ledger ledger = new(client.Clerk, log);
        Task<WorkloadSummary> work = Task.Run(() => new WorkloadRun(client.Clerk, history, clock, workload).RunAsync(endWork.Token), CancellationToken.None);
        Task book = Task.Run(() => ledger.RunAsync(endWork.Token), CancellationToken.None);
        Task coldWork = cold?.RunAsync(client.Clerk, endWork.Token) ?? Task.CompletedTask;

        string Describe() => $"{history.Recorded} operations, {ledger.Acknowledged} new keys";
        await InjectAsync(world, nemesis, admin, jobs, options.Duration, Describe, interrupted);
        await SettleAsync(operators, CancellationToken.None);
        log.Say($"all shards are where they belong");

        await endWork.CancelAsync();
        WorkloadSummary summary = await work;
        await book;
        await coldWork;
        await ReadAllAsync(client.Clerk, history, clock, workload);
        await history.FinishAsync();
        await ledger.CheckAsync(CancellationToken.None);
        if (cold is not null) await cold.CheckAsync();
        ShardMap last = await operators.Shards.GetMapAsync(CancellationToken.None);
        int moved = last.Shards.Where((shard, i) => shard.Epoch != first.Shards[i].Epoch).Count();
        log.Say($"{moved} shards have moved");
        if (mustMove && moved == 0 && !interrupted.IsCancellationRequested) log.Violate("no shard with cold data has moved");
        int replicas = await CompareReplicasAsync(operators, last);
        Check(path);
        SayCounts();
        log.Say($"{summary.Operations} operations, {summary.Unknown} with unknown outcome, {summary.Refused} more surely without effect");
        log.Say($"longest gap without a success {summary.LongestGapMs:F0} ms");
        log.Say($"{ledger.Acknowledged} new keys, all looked for; {replicas} replicas compared");
    }

    // Returns when the faults are over and all nodes are ready.
    private async Task InjectAsync(
        ChaosWorld world, Nemesis nemesis, Administration admin, Jobs? jobs, TimeSpan duration, Func<string> progress,
        CancellationToken interrupted)
    {
        using CancellationTokenSource endFaults = CancellationTokenSource.CreateLinkedTokenSource(interrupted);
        endFaults.CancelAfter(duration);
        long begun = Stopwatch.GetTimestamp();
        Task faults = Task.WhenAll((options.IsApplication ? ApplicationLanes() : ServerLanes()).Where(static lane => !lane.IsEmpty)
            .Select(lane => Task.Run(() => RunAsync(lane, nemesis, admin, jobs, endFaults.Token), CancellationToken.None)));
        while (!endFaults.IsCancellationRequested)
        {
            await Pause.ForAsync(Progress, endFaults.Token);
            double minutes = Stopwatch.GetElapsedTime(begun).TotalMinutes;
            if (!endFaults.IsCancellationRequested)
                log.Say($"{minutes:F1} of {duration.TotalMinutes:0.##} minutes: {progress()}; {Faults()}");
        }

        await faults;
        log.Say($"the faults are over: {Faults()}");
        long healed = Stopwatch.GetTimestamp();
        if (await world.WaitReadyAsync(HealTimeout, CancellationToken.None))
            log.Say($"all nodes are ready, {Stopwatch.GetElapsedTime(healed).TotalSeconds:F1} s after the last fault");
    }

    private async Task<int> CompareReplicasAsync(ICluster cluster, ShardMap map)
    {
        ShardVerification replicas = await ShardVerification.RunAsync(cluster, map, TimeProvider.System, CancellationToken.None);
        foreach (string wrong in replicas.Problems) log.Violate(wrong);
        return replicas.Replicas;
    }

    private void SayCounts()
    {
        log.Say($"faults: {Faults()}");
        if (log.Counts(static name => !IsFault(name)) is { Length: > 0 } others) log.Say($"also: {others}");
    }

    // The pauses are longer than the server's: Orleans' defaults recover slowly, and the clients must get acknowledgements in between.
    private List<Lane> ApplicationLanes() =>
    [
        new("processes", options.Seed, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(20), Without(
            (FaultKind.Kill, 4), (FaultKind.Pause, 3), (FaultKind.Restart, 3), (FaultKind.DiskFull, 1), (FaultKind.KillAll, 1),
            (FaultKind.StopAll, 2), (FaultKind.LostDisk, 2)))
        {
            Opening = options.Grows ? [FaultKind.Kill, FaultKind.LostDisk] : [FaultKind.StopAll, FaultKind.LostDisk],
        },
        new("network", options.Seed, TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(90),
            Without((FaultKind.Cut, 1), (FaultKind.CutOneWay, 1))),
        new("operator", options.Seed, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(20),
            options.Grows ? Without((FaultKind.Transfer, 1)) : Without((FaultKind.Transfer, 1), (FaultKind.Shards, 1))),
        new("machines", options.Seed, TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(90),
            Without((FaultKind.ClockJump, 1), (FaultKind.DiskHang, 1))),
        new("archive", options.Seed, TimeSpan.FromSeconds(15), TimeSpan.FromSeconds(60),
            _archive is null ? [] : Without((FaultKind.Archive, 1))),
        new("peaks", options.Seed, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(40), options.HasPeaks ? Without((FaultKind.Peak, 1)) : []),
    ];

    private List<Lane> ServerLanes()
    {
        (FaultKind, int)[] processes = Without((FaultKind.Kill, 6), (FaultKind.Pause, 4), (FaultKind.Restart, 3), (FaultKind.DiskFull, 2), (FaultKind.KillAll, 1));
        List<Lane> lanes =
        [
            new("processes", options.Seed, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(6), processes),
            new("network", options.Seed, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(12), Without((FaultKind.Cut, 1), (FaultKind.CutOneWay, 1))),
            new("operator", options.Seed, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(6), Without((FaultKind.Transfer, 2), (FaultKind.Shards, 3), (FaultKind.Members, 2))),
            new("jobs", options.Seed, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(8), Without((FaultKind.Job, 1))),
        ];
        // With more nodes, more may be away at once without the loss of a majority.
        if (options.Nodes > 3) lanes.Add(new Lane("more processes", options.Seed, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(15), Without((FaultKind.Kill, 2), (FaultKind.Pause, 1), (FaultKind.Restart, 1))));
        return lanes;
    }

    private (FaultKind, int)[] Without(params (FaultKind Kind, int)[] mix) => [.. mix.Where(part => !options.Without.Contains(part.Kind))];

    private async Task RunAsync(Lane lane, Nemesis nemesis, Administration admin, Jobs? jobs, CancellationToken stop)
    {
        while (true)
        {
            Step step = lane.Next();
            await Pause.ForAsync(step.Before, stop);
            if (stop.IsCancellationRequested) return;
            bool isDone = true;
            switch (step.Kind)
            {
                case FaultKind.Job:
                    long start = Environment.TickCount64;
                    await jobs!.RunAsync(() => nemesis.LastDiskFull >= start, CancellationToken.None);
                    break;
                case FaultKind.Archive:
                    await _archive!.DisturbAsync(step, stop);
                    break;
                case FaultKind.Transfer or FaultKind.Shards or FaultKind.Members:
                    isDone = await admin.DoAsync(step, stop);
                    break;
                default:
                    isDone = await nemesis.DoAsync(step, stop);
                    break;
            }

            log.Count(isDone ? Name(step.Kind) : $"{Name(step.Kind)} not possible");
        }
    }

    private string Faults() => log.Counts(IsFault);

    private static bool IsFault(string name) => Enum.GetValues<FaultKind>().Any(kind => Name(kind) == name);

    private static string Name(FaultKind kind) => kind switch
    {
        FaultKind.KillAll => "kill of all",
        FaultKind.StopAll => "stop of all",
        FaultKind.LostDisk => "lost disk",
        FaultKind.DiskFull => "disk full",
        FaultKind.DiskHang => "hanging disk",
        FaultKind.ClockJump => "clock jump",
        FaultKind.Archive => "archive outage",
        FaultKind.CutOneWay => "cut one way",
        FaultKind.Shards => "shard move",
        FaultKind.Members => "membership change",
        _ => kind.ToString().ToLowerInvariant(),
    };

    private async Task SettleAsync(ICluster operators, CancellationToken cancellationToken)
    {
        string problem = "";
        bool isSettled = await Poll.UntilAsync(async () =>
        {
            try
            {
                ShardMap map = await operators.Shards.GetMapAsync(cancellationToken);
                int moving = map.Shards.Count(static shard => shard.IsMoving || shard.Owner != shard.Target);
                string[] groups = [.. map.Groups.Where(static group => group.Phase != GroupPhase.Active).Select(static group => GroupNames.Of(group.Gid))];
                problem = string.Create(CultureInfo.InvariantCulture, $"{moving} shards are not where they belong; groups that come or go: {string.Join(", ", groups)}");
                return moving == 0 && groups.Length == 0;
            }
            catch (Exception e) when (e is ShardControllerException or TimeoutException or OrleansException)
            {
                problem = e.Message;
                return false;
            }
        }, Look, HealTimeout, cancellationToken);
        if (!isSettled) log.Violate($"{HealTimeout.TotalMinutes} minutes after the last fault {problem}");
    }

    // Added to the history as reads: the value must be that of the last acknowledged write.
    private static async Task ReadAllAsync(IClerk clerk, HistoryWriter history, MonotonicClock clock, WorkloadOptions workload)
    {
        for (int i = 0; i < workload.Keys; i++)
        {
            string key = workload.KeyName(i);
            long call = clock.NowNs;
            GetResult found = await clerk.GetAsync(Encoding.UTF8.GetBytes(key));
            string? value = found.Found ? Encoding.UTF8.GetString(found.Value.Span) : null;
            history.Record(new OperationRecord(Checker, Quorleans.Linearizability.OperationKind.Get, key, "", null, value, true, call, clock.NowNs));
        }
    }

    private void Check(string path)
    {
        long start = Stopwatch.GetTimestamp();
        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        IReadOnlyList<Operation> operations = HistoryReader.Read(file);
        IReadOnlyList<KeyHistory> keys = HistoryChecker.Split(operations);
        KeyResult[] results = new KeyResult[keys.Count];
        Parallel.For(0, keys.Count, i => results[i] = HistoryChecker.Check(keys[i]));
        foreach (KeyResult result in results)
        {
            if (result.Verdict == Verdict.NotLinearizable) log.Violate($"the history is not linearizable on {result.Key}:\n{result.Explanation}");
            else if (result.Verdict == Verdict.GaveUp) log.Violate($"whether the history is linearizable on {result.Key} could not be decided within the budget; try check-history --budget");
        }

        if (results.All(static result => result.Verdict == Verdict.Linearizable)) log.Say($"linearizable: {operations.Count} operations on {results.Length} groups of keys, checked in {Stopwatch.GetElapsedTime(start).TotalSeconds:F1} s");
    }
}

using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>
/// The settings that a seed chooses for a run: the number of nodes and clients, all timings and sizes, and the kinds of faults. Leaving out half of the
/// kinds in each run finds more than having all of them in every run (Groce et al., Swarm Testing, 2012).
/// </summary>
internal sealed record Swarm
{
    internal required int Nodes { get; init; }

    /// <summary>Nodes that the group does not begin with. None: its members never change.</summary>
    internal required int Spares { get; init; }

    internal required int Clients { get; init; }

    internal required int CallersEach { get; init; }

    internal required long ThinkUs { get; init; }

    internal required int Keys { get; init; }

    /// <summary>How many of a hundred operations are transactions; then two keys share a tag.</summary>
    internal required int Transactions { get; init; }

    /// <summary>Whether transactions are on any keys, which share no tag.</summary>
    internal bool HasSharedTransactions { get; init; }

    /// <summary>How many of a hundred operations are on values: counters, slots that one client takes, and texts with a limit.</summary>
    internal required int Values { get; init; }

    /// <summary>The percentage of reads.</summary>
    internal required int Reads { get; init; }

    internal required bool FollowerReads { get; init; }

    internal required RaftOptions Raft { get; init; }

    /// <summary>Whether idle groups fall silent.</summary>
    internal required bool SendsPulses { get; init; }

    /// <summary>Whether leaders answer reads under leases. Clocks then drift by a tenth at most.</summary>
    internal required bool LeaseReads { get; init; }

    /// <summary>One for each node, so that a node may still have log entries that another has removed.</summary>
    internal required IReadOnlyList<long> SnapshotThresholdBytes { get; init; }

    internal required IReadOnlyList<long> RetainedBytes { get; init; }

    /// <summary>One for each node; all null in a run whose stores keep everything in memory.</summary>
    internal required IReadOnlyList<EngineSizes?> Engines { get; init; }

    internal required int SnapshotChunkBytes { get; init; }

    internal required int LogSegmentBytes { get; init; }

    /// <summary>The longest time for which the log waits for writes of other groups. The log waits only if syncs are slow.</summary>
    internal required TimeSpan MaxGather { get; init; }

    internal required long SyncUs { get; init; }

    /// <summary>The time that passes in a turn whenever the loop reads its clock.</summary>
    internal required long ReadingUs { get; init; }

    internal required ClerkOptions Clerk { get; init; }

    internal required long HopUs { get; init; }

    internal required long JitterUs { get; init; }

    internal required int ReportedLosses { get; init; }

    internal required bool ReportsDead { get; init; }

    internal required long SafetyUs { get; init; }

    internal required long FaultIntervalUs { get; init; }

    internal required ulong FaultSeed { get; init; }

    internal required IReadOnlyList<Fault> Faults { get; init; }

    /// <summary>For how long the store keeps results beyond their deadlines.</summary>
    internal int ResultRetentionMs { get; init; } = KeyValueLimits.Default.ResultRetentionMs;

    /// <summary>How long some packets and clients are held up: longer than results are kept. 0: none is.</summary>
    internal long HeldUpUs { get; init; }

    internal long ElectionUs => Raft.ElectionTicks * Raft.TickMilliseconds * 2_000L;

    internal static Swarm Of(SimulationOptions options)
    {
        bool forcesLeases = options.Profile == Simulator.LeaseProfile;
        if (forcesLeases) options = options with { Profile = "full" };
        SimulationRandom liveness = new(options.Seed * 0x9E3779B97F4A7C15 + 21);
        SimulationRandom random = new(options.Seed * 0x9E3779B97F4A7C15 + 1);
        // A random generator of its own, so that seeds without spare nodes, transactions or overload keep their runs.
        SimulationRandom members = new(options.Seed * 0x9E3779B97F4A7C15 + 2);
        SimulationRandom transactions = new(options.Seed * 0x9E3779B97F4A7C15 + 3);
        SimulationRandom load = new(options.Seed * 0x9E3779B97F4A7C15 + 4);
        SimulationRandom values = new(options.Seed * 0x9E3779B97F4A7C15 + 6);
        SimulationRandom pace = new(options.Seed * 0x9E3779B97F4A7C15 + 8);
        int spares = options.Profile is "full" or ShardedSimulator.Profile or ShardedSimulator.WatchProfile or ShardedSimulator.TransactionProfile or MembershipFaults.Area ? members.Of([0, 1, 2, 2, 3, 0]) : 0;
        if (options.Profile == MembershipFaults.Area) spares = Math.Max(1, spares);
        int nodes = random.Of([3, 3, 3, 3, 3, 3, 5, 5, 4, 2]);
        int clients = 1 + random.Below(4);
        int tick = random.Of([10, 20, 20, 50]);
        int election = random.Of([10, 10, 15, 20]);
        RaftOptions raft = new()
        {
            TickMilliseconds = tick,
            ElectionTicks = election,
            HeartbeatTicks = Math.Max(1, election / random.Of([3, 4, 5])),
            RetransmitTicks = random.Of([election, election / 2, election * 2]),
            MaxAppendBytes = random.Of([1 << 20, 1 << 20, 2_000, 200]),
            MaxPendingReads = random.Of([100_000, 100_000, 2]),
            MaxReadRounds = random.Of([1, 2, 4]),
            MaxEntryBytes = 64 << 10,
            MaxPendingBytes = random.Of([64 << 20, 64 << 20, 64 << 10]),
            MaxPendingEntries = load.Of([4096, 4096, 4096, 3, 1]),
        };
        List<string> known = [.. Enumerable.Range(1, nodes).Select(i => $"n{i}")];
        ClerkOptions clerk = new()
        {
            Nodes = known,
            OperationTimeout = TimeSpan.FromMilliseconds(random.Of([1_500, 4_000, 10_000])),
            AttemptTimeout = TimeSpan.FromMilliseconds(random.Of([300, 800, 2_000])),
            SuspectAfter = TimeSpan.FromMilliseconds(random.Of([50, 150, 400])),
            MaxBatchesInFlight = 1 + random.Below(4),
            Batching = !random.OneIn(8),
        };
        Swarm swarm = new()
        {
            Nodes = nodes,
            Spares = spares,
            Clients = options.Clients > 0 ? Math.Min(options.Clients, clients) : clients,
            CallersEach = 1 + random.Below(3),
            ThinkUs = random.Of([300_000L, 1_000_000, 2_000_000, 4_000_000]) * options.OperationsEvery,
            Keys = 1 + random.Below(5),
            Transactions = transactions.Of([0, 0, 0, 15, 40]),
            Values = values.Of([0, 0, 0, 25]),
            Reads = 15 + random.Below(55),
            FollowerReads = random.OneIn(3),
            Raft = raft,
            SendsPulses = !liveness.OneIn(3),
            LeaseReads = forcesLeases || liveness.OneIn(4),
            SnapshotThresholdBytes = Each([1_500, 6_000, 30_000, 1 << 20]),
            RetainedBytes = Each([0, 0, 500, 4_000, 1 << 20]),
            SnapshotChunkBytes = random.Of([300, 1_000, 512 << 10]),
            LogSegmentBytes = random.Of([64 << 10, 128 << 10, 256 << 10]),
            MaxGather = TimeSpan.FromMilliseconds(pace.Of([0, 5, 5])),
            SyncUs = pace.Of([100, 100, 3_000, 10_000]),
            ReadingUs = pace.Of([0, 0, 10, 50, 200]),
            Engines = EnginesOf(options, nodes + spares),
            Clerk = clerk,
            HopUs = random.Of([World.HopUs, 1_000, 3_000]),
            JitterUs = random.Of([0, 200, 2_000, 8_000]),
            ReportedLosses = random.Of([0, 300_000, 1_000_000]),
            ReportsDead = !random.OneIn(3),
            SafetyUs = random.Between(15_000_000, 45_000_000),
            FaultIntervalUs = random.Of([200_000L, 400_000, 600_000, 700_000]) * options.FaultsEvery,
            FaultSeed = random.Next(),
            Faults = Choose(random, options),
        };
        if (spares == 0) swarm = swarm with { Faults = [.. swarm.Faults.Where(fault => fault.Area != MembershipFaults.Area)] };
        // A client that knows only the first members learns the others from their answers. A node without its disk does not answer.
        else if (members.OneIn(2) || swarm.Faults.Any(fault => fault.LosesDisks)) known.AddRange(Enumerable.Range(nodes + 1, spares).Select(i => $"n{i}"));

        long[] Each(long[] choices)
        {
            bool same = random.OneIn(2);
            long[] each = new long[nodes + spares];
            for (int i = 0; i < nodes; i++) each[i] = same && i > 0 ? each[0] : random.Of(choices);
            for (int i = nodes; i < each.Length; i++) each[i] = same ? each[0] : members.Of(choices);
            return each;
        }

        swarm = HoldUp(swarm, options);
        return options.Seconds > 0 ? swarm with { SafetyUs = Math.Min(swarm.SafetyUs, options.Seconds * 1_000_000L) } : swarm;
    }

    // An item takes about 150 bytes, so most caches hold a few keys at most. Equal digests show that the cache changes no result.
    private static EngineSizes?[] EnginesOf(SimulationOptions options, int count)
    {
        SimulationRandom random = new(options.Seed * 0x9E3779B97F4A7C15 + 12);
        EngineSizes?[] engines = new EngineSizes?[count];
        if (random.OneIn(4)) return engines;
        for (int i = 0; i < count; i++)
        {
            engines[i] = new EngineSizes(
                random.Of([100, 400, 400, 1_200, 1 << 20]), random.Of([32, 100, 4096]), random.Of([0, 500, 1 << 20]),
                random.Of([100, 1 << 20])) { ScrubPeriod = TimeSpan.FromSeconds(1) };
        }

        return engines;
    }

    // A copy that arrives after its result was forgotten must be refused by its deadline. Mostly results are kept for seconds, which costs little time; in a few runs for a minute.
    private static Swarm HoldUp(Swarm swarm, SimulationOptions options)
    {
        SimulationRandom random = new(options.Seed * 0x9E3779B97F4A7C15 + 5);
        if (options.Profile is not ("full" or "network" or "client") || !random.OneIn(4)) return swarm;
        bool minutes = random.OneIn(10);
        int retentionMs = minutes ? swarm.ResultRetentionMs : random.Of([500, 1_000, 3_000]);
        // The store looks for old results every quarter of the retention, and at most once a second.
        long forgottenMs = (long)swarm.Clerk.OperationTimeout.TotalMilliseconds + retentionMs + Math.Max(1_000, retentionMs / 4);
        return swarm with
        {
            // With transactions, the checker examines all keys together. A history of minutes would exceed its budget.
            Transactions = minutes ? 0 : swarm.Transactions,
            ResultRetentionMs = retentionMs, HeldUpUs = forgottenMs * random.Of([1_100L, 1_500, 2_000]), SafetyUs = swarm.SafetyUs + (minutes ? 4_000L * forgottenMs : 0),
        };
    }

    private static List<Fault> Choose(SimulationRandom random, SimulationOptions options)
    {
        List<Fault> chosen = [];
        foreach (Fault fault in Fault.All)
        {
            bool wanted = random.OneIn(2);
            if (options.Profile is "full" or ShardedSimulator.Profile or ShardedSimulator.WatchProfile or ShardedSimulator.TransactionProfile ? wanted : fault.Area == options.Profile) chosen.Add(fault);
        }

        chosen.RemoveAll(fault => options.Without.Contains(fault.Name));
        return chosen;
    }
}

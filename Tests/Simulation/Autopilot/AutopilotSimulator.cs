using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>One run of one seed in which no operator exists: only the autopilot repairs, grows and balances the cluster.</summary>
internal sealed class AutopilotSimulator
{
    /// <summary>The profile that it is run by.</summary>
    internal const string Profile = "autopilot";

    private const string Redundancy = "the autopilot reaches full redundancy and balance", Rest = "the autopilot stops moving";
    private readonly SimulationOptions _options;
    private readonly Swarm _swarm;
    private readonly World _world;
    private readonly ShardedChecker _checker;
    private readonly AutopilotRun _run;
    private readonly Workload _workload;
    private readonly FaultInjector _faults;
    private readonly Marks _marks = new();

    internal AutopilotSimulator(SimulationOptions options)
    {
        _options = options;
        SimulationRandom random = new((options.Seed * 0x9E3779B97F4A7C15) + 11);
        PlannerSettings settings = new(Voters: random.Of([3, 3, 3, 5]), DeadMs: random.Of([3_000, 4_000, 6_000]));
        int founders = random.Of([1, 1, 2, 3, 3, 3]), nodes = Math.Max(settings.Voters, random.Of([3, 4, 4, 5, 5, 6]));
        Swarm swarm = Choose(options, random, settings);
        ShardFunction shards = ShardFunction.HashTag(random.Of([4, 6, 8]));
        _world = new World(options.Seed, options.Trace is null ? null : new Trace(options.Trace));
        FaultyNetwork network = new(_world.Random.Fork(), nodes + swarm.Clients, nodes)
        {
            HopUs = swarm.HopUs, JitterUs = swarm.JitterUs, Reported = swarm.ReportedLosses, ReportsDead = swarm.ReportsDead,
        };
        _checker = new ShardedChecker(_marks);
        ShardedCluster cluster = new(
            _world, founders, nodes - founders,
            machines => new SimulatedNodeOptions
            {
                Machines = machines, Raft = swarm.Raft, SnapshotChunkBytes = swarm.SnapshotChunkBytes, LogSegmentBytes = 64 << 10,
                SnapshotThresholdBytes = swarm.SnapshotThresholdBytes[0], RetainedBytes = swarm.RetainedBytes[0],
                SendsPulses = swarm.SendsPulses, LeaseReads = swarm.LeaseReads,
            },
            new ShardedClusterOptions { Shards = shards, Watch = _checker, Started = OnStarted, PollsEvery = 5, AsksAllNodes = true },
                network);
        _checker.Watch(cluster);
        Machines truth = new(cluster, _checker, settings, founders);
        _run = new AutopilotRun(cluster, settings, truth, new AutopilotChecker(cluster, _checker, truth, settings, _marks),
            random.Of([0, 0, 2, 3]));

        // Nodes always join. Each other fault of machines is in half of the runs, and together they are as frequent as all the rest.
        Fault[] own = [.. truth.Faults.Where((fault, i) => (random.OneIn(2) || i == 0) && !options.Without.Contains(fault.Name))];
        Fault[] weighted = [.. own, .. own.Take(1), .. own.Take(1)];
        _swarm = swarm with { Faults = [.. weighted, .. swarm.Faults.OrderBy(_ => random.Next()).Take(weighted.Length)] };
        ClerkOptions clerk = new()
        {
            Controller = GroupNames.Controller, Shards = shards, Nodes = [.. cluster.Base.Nodes.Select(static node => node.Name)],
            OperationTimeout = swarm.Clerk.OperationTimeout, AttemptTimeout = swarm.Clerk.AttemptTimeout,
        };
        SimulatedClerk[] clerks =
            [.. Enumerable.Range(1, swarm.Clients).Select(i => new SimulatedClerk(_world, cluster.Network, $"c{i}", clerk))];
        _workload = new Workload(_world, _swarm, clerks, _marks);
        _faults = new FaultInjector(_swarm, cluster.Base, network, clerks, _workload, _checker.Find(cluster.Base.Group)!, _marks)
        {
            Groups = () => _checker.Living, StaysDown = truth.StaysDown,
        };
        _world.AfterEvent = ThrowIfViolated;
    }

    internal RunResult Run()
    {
        try
        {
            foreach (SimulatedNode node in _run.Machines.Joined) _run.Cluster.Base.Start(node);
            _workload.Start();
            _faults.Start();
            _world.RunUntil(_swarm.SafetyUs);
            CheckThatItSettles();
            Simulator.CheckHistory(_workload, _options.HistoryBudget, _checker.Fail);
        }
        catch (ViolatedException)
        {
            // The checker has the violation.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _checker.Fail("nothing throws where nobody catches", e.ToString());
        }

        return new RunResult
        {
            Options = _options, Violation = _checker.Look(), Simulated = _world.Now, Events = _world.Events, Operations = _workload.Ended,
            Faults = _faults.Counts, Marks = _marks, States = _checker.All.SelectMany(static group => group.States).ToHashSet(),
            Elections = _checker.All.Sum(static group => group.Leaders),
            Committed = _checker.All.Sum(static group => group.Committed.Value),
        };
    }

    // Runs are long, because deaths take seconds. Few clients and slow heartbeats keep them cheap.
    private static Swarm Choose(SimulationOptions options, SimulationRandom random, PlannerSettings settings)
    {
        Swarm swarm = Swarm.Of(options with { Profile = ShardedSimulator.Profile });
        long safetyUs = random.Between(3, 7) * settings.DeadMs * 1000;
        return swarm with
        {
            Clients = Math.Min(swarm.Clients, 2), CallersEach = 2, ThinkUs = 1_000_000L * options.OperationsEvery, Keys = 6,
            Transactions = 0, Values = 0, FaultIntervalUs = random.Of([400_000L, 800_000, 1_500_000]) * options.FaultsEvery,
            Raft = new RaftOptions { TickMilliseconds = 50, ElectionTicks = 10, HeartbeatTicks = 3, RetransmitTicks = 10,
                MaxEntryBytes = 64 << 10 },
            SafetyUs = options.Seconds > 0 ? Math.Min(safetyUs, options.Seconds * 1_000_000L) : safetyUs,
            Faults = [.. swarm.Faults.Where(static fault => !fault.LosesDisks && fault.Area != MembershipFaults.Area)],
        };
    }

    private void OnStarted(SimulatedNode node)
    {
        _run.Machines.OnStarted(node);
        _ = new NodeAutopilot(_run, node);
    }

    private void CheckThatItSettles()
    {
        _faults.Heal();
        long deadUs = _run.Settings.DeadMs * 1000, limitUs = _world.NowUs + 60_000_000 + (20 * deadUs);
        AutopilotChecker autopilot = _run.Checker;
        // The clients go on while the autopilot repairs the cluster. It is at rest when a whole time until dead has passed without a plan.
        // A planner counts that time only while it has a majority, which may return seconds after the last fault.
        for (long healedUs = _world.NowUs; ;)
        {
            if (autopilot.PlannedAtUs - Math.Max(healedUs, autopilot.BusyAtUs) < deadUs) Wait(limitUs, Rest, "it has nothing to do");
            else if (autopilot.Missing(_run.ZoneOf) is { } missing) Wait(limitUs, Redundancy, missing);
            else break;
        }

        long restsSinceUs = autopilot.BusyAtUs;
        _workload.CountAnew();
        while (_workload.LeastSucceeded() < 1) Wait(limitUs, "liveness once faults have stopped", "every caller succeeds again");
        _workload.Stop();
        while (!_workload.IsIdle) Wait(limitUs, "liveness once faults have stopped", "every operation ends");
        foreach (Checker group in _checker.Living) group.Lost.UnionWith(_run.Machines.Dead);
        while (_checker.Living.FirstOrDefault(static group => !Simulator.AllAgree(group)) is { } behind)
            Wait(limitUs, "liveness once faults have stopped", $"all members of {behind.Cluster.Group} have the same state");
        if (autopilot.BusyAtUs != restsSinceUs) Wait(0, Rest, "it stays at rest");
    }

    private void Wait(long limitUs, string invariant, string forWhat)
    {
        if (_world.NowUs >= limitUs)
        {
            string plan = _run.Checker.LastPlan is { } last
                ? string.Join(' ', [.. last.Steps.Select(static step => step.Text), .. last.Waits, .. last.Warnings])
                : "none";
            _checker.Fail(invariant, $"it never comes that {forWhat}; last plan: {plan} {ShardedEnd.Describe(_run.Cluster, _checker)}");
        }

        ThrowIfViolated();
        _world.RunUntil(_world.NowUs + 100_000);
        _faults.Supervise();
    }

    private void ThrowIfViolated()
    {
        _run.Checker.Look();
        if (_checker.Look() is not null) throw new ViolatedException();
    }

    private sealed class ViolatedException : Exception;
}

using Quorleans.KeyValue;
using Quorleans.Simulation.Cli;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>The seeds of every test run. Many more: <c>dotnet run -c Release --project Tests/Simulation</c>.</summary>
public sealed class NormalRunTests
{
    private const int LeastReached = 10;
    private const int LeastKindsOfFaults = 20;
    private static readonly int Seeds = Depth.Of(280), ShardedSeeds = Depth.Of(240);
    private static readonly int WatchSeeds = Depth.Of(40), TransactionSeeds = Depth.Of(100);

    [Fact]
    public void Seeds_HoldEveryInvariant_AndReachEveryMark()
    {
        IEnumerable<SimulationOptions> runs = SeedFile.Read().Concat(Enumerable.Range(1, Seeds).Select(seed => (ulong)seed)).Select(seed => new SimulationOptions { Seed = seed });
        Campaign campaign = new(runs, Math.Max(1, Math.Min(4, Environment.ProcessorCount)), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed)
            Assert.Fail($"{failed.Violation}\nTo see it again: dotnet run -c Release --project Tests/Simulation -- {failed.Options.CommandLine()} --trace");
        CampaignTotals totals = campaign.Totals;
        Assert.True(totals.Runs >= Seeds);
        Assert.True(totals.Faults.Count >= LeastKindsOfFaults, $"{totals.Faults.Count} kinds of faults");
        Assert.True(totals.Counting >= totals.Runs * 3 / 4, $"Only {totals.Counting} of {totals.Runs} runs have at least 20 operations and a fault for each second.");
        RequireMarks(totals, [.. Marks.Required, .. OperationTable.All.Where(static info => info.Examples.Count > 0).Select(static info => $"client: {info.Kind}, done")]);
        TestContext.Current.SendDiagnosticMessage($"{totals.Runs} seeds, {totals.Operations} operations, {totals.HoursPerMinute:F1} cluster-hours a minute");
    }

    [Fact, Slow]
    public void ShardedSeeds_HoldEveryInvariant_AndReachEveryMark()
    {
        IEnumerable<SimulationOptions> runs = SeedFile.Read(ShardedSimulator.Profile).Concat(Enumerable.Range(1, ShardedSeeds).Select(seed => (ulong)seed))
            .Select(seed => new SimulationOptions { Seed = seed, Profile = ShardedSimulator.Profile });
        Campaign campaign = new(runs, Math.Max(1, Math.Min(4, Environment.ProcessorCount)), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed)
            Assert.Fail($"{failed.Violation}\nTo see it again: dotnet run -c Release --project Tests/Simulation -- {failed.Options.CommandLine()} --trace");
        Assert.True(campaign.Totals.Runs >= ShardedSeeds);
        RequireMarks(campaign.Totals, Marks.RequiredOfSharded);
    }

    [Fact, Slow]
    public void Watches_AreCompleteAndInOrder_OverLeaderChangesMovesAndRestarts()
    {
        IEnumerable<SimulationOptions> runs = SeedFile.Read(ShardedSimulator.WatchProfile).Concat(Enumerable.Range(1, WatchSeeds).Select(seed => (ulong)seed))
            .Select(seed => new SimulationOptions { Seed = seed, Profile = ShardedSimulator.WatchProfile });
        Campaign campaign = new(runs, Math.Max(1, Math.Min(4, Environment.ProcessorCount)), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed)
            Assert.Fail($"{failed.Violation}\nTo see it again: dotnet run -c Release --project Tests/Simulation -- {failed.Options.CommandLine()} --trace");
        RequireMarks(campaign.Totals, ["watch: Put", "watch: Append", "watch: Delete", "watch: State", "watch: continues from a token", "watch: has fallen behind", "hand-off: Release, done"]);
    }

    [Fact, Slow]
    public void TransactionsOverShards_AreStrictlySerializable_OverLeaderChangesMovesAndDeadClients()
    {
        IEnumerable<SimulationOptions> runs = SeedFile.Read(ShardedSimulator.TransactionProfile).Concat(Enumerable.Range(1, TransactionSeeds).Select(seed => (ulong)seed))
            .Select(seed => new SimulationOptions { Seed = seed, Profile = ShardedSimulator.TransactionProfile });
        Campaign campaign = new(runs, Math.Max(1, Math.Min(4, Environment.ProcessorCount)), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed)
            Assert.Fail($"{failed.Violation}\nTo see it again: dotnet run -c Release --project Tests/Simulation -- {failed.Options.CommandLine()} --trace");
        RequireMarks(campaign.Totals, ["client: Transaction, done", "client: Transaction, done, but not found or not matched", "client: Transaction, outcome unknown", "client: ReadTransaction, done", "hand-off: Release, done"]);
        RequireMarks(campaign.Totals, [
            "serial: Transaction waits for a transaction", "serial: PutLeased waits for a transaction",
            "serial: a transaction keeps a lease", "serial: a read has a pivot", "serial: an impossible operation is checked under locks",
            "client: Transaction, did not happen (NotANumber)", "client: Transaction, did not happen (Overflow)",
            "client: Transaction, did not happen (LeaseNotFound)", "one phase: committed", "one phase: a retry", "one phase: enqueued",
            "one phase: left in the outbox", "one phase: declined for a lock", "one phase: declined for a shard",
        ]);
    }

    [Fact, Slow]
    public void Captures_ShowOneMomentWithItsVersions_OverRestartsMovesAndTransactions()
    {
        IEnumerable<ulong> seeds = Enumerable.Range(1, Depth.Of(100)).Select(seed => (ulong)seed);
        IEnumerable<SimulationOptions> runs = SeedFile.Read(ShardedSimulator.CaptureProfile).Concat(seeds)
            .Select(seed => new SimulationOptions { Seed = seed, Profile = ShardedSimulator.CaptureProfile });
        Campaign campaign = new(runs, Math.Max(1, Math.Min(4, Environment.ProcessorCount)), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed)
        {
            string again = $"dotnet run -c Release --project Tests/Simulation -- {failed.Options.CommandLine()} --trace";
            Assert.Fail($"{failed.Violation}\nTo see it again: {again}");
        }

        RequireMarks(campaign.Totals, [
            "capture: of several groups", "capture: read after a restart of its node", "capture: a version that a caller knows",
            "capture: a committed transaction, Waiting", "capture: a committed transaction, Complete",
        ]);
    }

    [Fact, Slow]
    public void DamagedRunsAndManifests_AreHealedWithoutLoss_OverRestartsTransfersAndMoves()
    {
        IEnumerable<ulong> seeds = Enumerable.Range(1, Depth.Of(60)).Select(seed => (ulong)seed);
        IEnumerable<SimulationOptions> runs = SeedFile.Read(ShardedSimulator.DamageProfile).Concat(seeds)
            .Select(seed => new SimulationOptions { Seed = seed, Profile = ShardedSimulator.DamageProfile });
        Campaign campaign = new(runs, Math.Min(4, Environment.ProcessorCount), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed) Assert.Fail($"{failed.Violation}\nTo see it again: {failed.Options.CommandLine()} --trace");
        RequireMarks(campaign.Totals, [
            .. RotFaults.All.Select(static fault => $"fault: {fault.Name}"),
            "repair: a manifest is lost", "repair: an entry is blocked", "repair: a shard is merged with copies", "hand-off: Release, done",
        ]);
    }

    [Fact, Slow]
    public void EvictedClients_WriteNothing_OverRestartsTransactionsAndMoves()
    {
        IEnumerable<SimulationOptions> runs = Enumerable.Range(1, Depth.Of(48))
            .Select(static seed => new SimulationOptions { Seed = (ulong)seed, Profile = ShardedSimulator.EvictionProfile });
        Campaign campaign = new(runs, Math.Min(4, Environment.ProcessorCount), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed) Assert.Fail($"{failed.Violation}\nTo see it again: {failed.Options.CommandLine()} --trace");
        RequireMarks(campaign.Totals, ["eviction: a write is refused", "eviction: a transaction is finished", "hand-off: Release, done"]);
    }

    [Fact, Slow]
    public void Archive_KeepsEveryCut_AndEachRestoresOneMoment_OverTakeoversMovesAndTransactions()
    {
        IEnumerable<SimulationOptions> runs = Enumerable.Range(1, Depth.Of(100))
            .Select(static seed => new SimulationOptions { Seed = (ulong)seed, Profile = ShardedSimulator.ArchiveProfile });
        Campaign campaign = new(runs, Math.Min(4, Environment.ProcessorCount), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed) Assert.Fail($"{failed.Violation}\nTo see it again: {failed.Options.CommandLine()} --trace");
        RequireMarks(campaign.Totals, [
            "archive: a cut is restored", "archive: a cut with pending operations is restored", "archive: a writer is fenced",
            "archive: a gap", "hand-off: Release, done", "archive: a cut equals the store's digests", "archive: a stamp is restored",
            "archive: a patch is replayed", "archive: a tail is read from the disk", "archive: a run goes over to tails",
        ]);
    }

    [Fact, Slow]
    public void SameArchiveSeed_GivesTheSameTrace() =>
        Assert.Equal(Trace(3, ShardedSimulator.ArchiveProfile), Trace(3, ShardedSimulator.ArchiveProfile));

    [Fact, Slow]
    public void SameCaptureSeed_GivesTheSameTrace() =>
        Assert.Equal(Trace(3, ShardedSimulator.CaptureProfile), Trace(3, ShardedSimulator.CaptureProfile));

    [Fact]
    public void SearchThatGivesUp_IsNeitherAViolationNorAPass()
    {
        RunResult result = Simulator.Run(new SimulationOptions { Seed = 10, Seconds = 3, HistoryBudget = 1 });
        using StringWriter output = new();
        new Report(output, quiet: true).One(result);
        Assert.Equal((3, "undecided 1 10"), (Report.StatusOf(result), output.ToString().Trim()));
    }

    [Fact]
    public void Campaign_GoesOnAfterAnUndecidedHistory_AndReportsTheFirst()
    {
        SimulationOptions decided = new() { Seed = 10, Seconds = 3 }, undecided = decided with { HistoryBudget = 1 };
        Campaign campaign = new([decided, undecided, undecided, decided], workers: 1, limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        Assert.Equal((4, 2L, true), (campaign.Totals.Runs, campaign.RunsToFailure, campaign.Failed?.Violation?.IsUndecided));
    }

    [Fact]
    public void Marks_AreManyAndDistinct()
    {
        Assert.True(Marks.Required.Count >= 100);
        Assert.Equal(Marks.Required.Count, Marks.Required.Distinct().Count());
    }

    [Theory, Slow]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(9)]
    public void SameSeed_GivesTheSameTrace(ulong seed)
    {
        List<string> first = Trace(seed), second = Trace(seed);
        for (int i = 0; i < Math.Min(first.Count, second.Count); i++)
            if (first[i] != second[i]) Assert.Fail($"Line {i + 1} differs:\n{first[i]}\n{second[i]}");
        Assert.Equal(first.Count, second.Count);
        Assert.True(first.Count > 1000);
    }

    [Fact]
    public void SameShardedSeed_GivesTheSameTrace()
    {
        Assert.Equal(Trace(3, ShardedSimulator.Profile), Trace(3, ShardedSimulator.Profile));
    }

    [Fact]
    public void Trace_ChangesNothing()
    {
        RunResult silent = Simulator.Run(new SimulationOptions { Seed = 10 });
        RunResult traced = Simulator.Run(new SimulationOptions { Seed = 10, Trace = _ => { } });
        Assert.Equal((silent.Events, silent.Operations, silent.Committed), (traced.Events, traced.Operations, traced.Committed));
    }

    private static void RequireMarks(CampaignTotals totals, IReadOnlyList<string> required)
    {
        // Fewer seeds would miss a rare case by chance, after any change of the code.
        if (!Depth.IsThorough) return;
        string[] missed = [.. required.Select(name => (Name: name, Count: totals.Marks.Counts.GetValueOrDefault(name))).Where(mark => mark.Count < LeastReached).Select(mark => $"{mark.Count} x {mark.Name}")];
        Assert.True(missed.Length == 0, "Reached less than 10 times:\n" + string.Join('\n', missed));
    }

    private static List<string> Trace(ulong seed, string profile = "full")
    {
        List<string> lines = [];
        Simulator.Run(new SimulationOptions { Seed = seed, Profile = profile, Trace = lines.Add });
        return lines;
    }
}

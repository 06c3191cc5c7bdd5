using Quorleans.Simulation.Cli;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Some seeds of the profile <c>autopilot</c>. Tests/Simulation/README.md has the command for many.</summary>
[Slow]
public sealed class AutopilotRunTests
{
    private static readonly string[] Steps =
    [
        "adds a learner", "promotes one learner", "promotes several learners", "removes a learner", "removes a voter", "gives a vote back",
        "moves a voter", "replaces a dead voter", "MoveLeader", "CreateGroups", "ClearNode", "UnregisterNode", "ChangeRecord",
    ];

    [Fact]
    public void Autopilot_KeepsMajoritiesAndWrites_ReachesFullRedundancy_AndRests()
    {
        IEnumerable<ulong> seeds = SeedFile.Read(AutopilotSimulator.Profile)
            .Concat(Enumerable.Range(1, Depth.Of(150)).Select(seed => (ulong)seed));
        Campaign campaign = new(seeds.Select(Options), Math.Max(1, Math.Min(4, Environment.ProcessorCount)), limit: null);
        campaign.Run(TestContext.Current.CancellationToken);
        if (campaign.Failed is { } failed)
        {
            string again = $"dotnet run -c Release --project Tests/Simulation -- {failed.Options.CommandLine()} --trace";
            Assert.Fail($"{failed.Violation}\nTo see it again: {again}");
        }

        // Fewer seeds would miss a rare step by chance.
        Assert.All(Depth.IsThorough ? Steps : Steps[..1], step => Assert.Contains($"autopilot: {step}", campaign.Totals.Marks.Counts));
    }

    [Fact]
    public void SameSeed_GivesTheSameRun()
    {
        RunResult first = Simulator.Run(Options(3)), second = Simulator.Run(Options(3));
        Assert.Equal((first.Events, first.Operations, first.Committed), (second.Events, second.Operations, second.Committed));
    }

    private static SimulationOptions Options(ulong seed) => new() { Seed = seed, Profile = AutopilotSimulator.Profile };
}

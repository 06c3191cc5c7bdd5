using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class DigestComparisonTests
{
    [Fact]
    public void OnlyADifferenceThatStays_IsReported()
    {
        DigestComparison comparison = new();
        for (int look = 0; look < DigestComparison.Enough; look++)
        {
            Assert.Empty(comparison.Differences);
            // Shard 0 is equal, shard 1 differs, and shard 2 is being written while one replica lags.
            comparison.Add("g1", [("n1", Reports("a", "b", $"{look}")), ("n2", Reports("a", "c", $"{look + 1}")), ("n3", Reports("a", "b", $"{look}"))]);
        }

        Assert.Equal(["Shard 1 of g1 is not the same on all replicas (n1 b, n2 c, n3 b)."], comparison.Differences);
        comparison.Add("g1", [("n1", Reports("a", "b", "x"))]);
        Assert.Single(comparison.Differences);
        comparison.Add("g1", [("n1", Reports("a", "b", "x")), ("n2", Reports("a", "b", "x"))]);
        Assert.Empty(comparison.Differences);
    }

    [Fact]
    public void ReplicasThatLag_AreNotCompared()
    {
        ReplicaStatus leader = new() { Group = "g1", Node = "n1", State = "Running", Role = "Leader", CommitIndex = 7, AppliedIndex = 7 };
        ReplicaStatus follower = leader with { Node = "n2", Role = "Follower", CommitIndex = 6 }, late = follower with { Node = "n3", AppliedIndex = 6 };
        Assert.Equal(["n1", "n2"], ReplicaCheck.CaughtUp([leader, follower, late], committed: 7));
        Assert.Equal(["n1", "n2", "n3"], ReplicaCheck.CaughtUp([leader, follower, late], committed: 6));
    }

    [Fact]
    public void AfterADifference_TheNextComparisonIsSoon()
    {
        Assert.Equal(TimeSpan.FromMinutes(10), ReplicaCheck.PauseAfter(leads: true, findings: 1));
        Assert.Equal(TimeSpan.FromDays(1), ReplicaCheck.PauseAfter(leads: true, findings: 0));
    }

    private static ShardReport[] Reports(params string[] digests) => [.. digests.Select(static (digest, shard) => new ShardReport { Shard = shard, Digest = digest })];
}

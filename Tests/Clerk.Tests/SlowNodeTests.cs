using Microsoft.Extensions.Time.Testing;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>A Clerk whose own node waits longer for silent leaders, because it stalls or has a small CPU limit.</summary>
public sealed class SlowNodeTests
{
    private const int ExtensionMs = 2000, SuspectAfterMs = 150, ProbeTimeoutMs = 500, AttemptTimeoutMs = 2000;

    [Fact]
    public void Followers_AreAsked_OnlyAfterTheExtension()
    {
        CoreDriver driver = NewSlowDriver();
        driver.Put("key");
        driver.Step().TakeSent(AttemptKind.Write);

        driver.Pass(SuspectAfterMs + ExtensionMs - 1);
        Assert.Empty(driver.Sent);
        driver.Pass(40);

        Assert.Equal(["g1/n2", "g1/n3"], driver.Sent.Select(static probe => probe.Target).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Probe_IsRepeated_OnlyAfterTheExtension()
    {
        CoreDriver driver = new();
        driver.Core.ExtensionMs = ExtensionMs;
        driver.Put("key");

        driver.Step().Pass(ProbeTimeoutMs + ExtensionMs - 1);
        Assert.Equal(3, driver.Sent.Count);
        driver.Pass(ProbeTimeoutMs);

        Assert.InRange(driver.Sent.Count, 4, 6);
    }

    [Fact]
    public void Batch_IsSentAgain_OnlyAfterTheExtension()
    {
        CoreDriver driver = NewSlowDriver();
        ClerkOperation put = driver.Put("key");

        driver.Step().Pass(AttemptTimeoutMs + ExtensionMs - 1);
        Assert.Equal((OperationState.InFlight, 1), (put.State, put.Attempts));
        driver.Pass(1);

        Assert.Equal(OperationState.Queued, put.State);
    }

    [Fact]
    public void LeaderWhoseConnectionEnds_IsReplacedAtOnce()
    {
        CoreDriver driver = NewSlowDriver();
        driver.Put("key");

        driver.Fail(driver.Step().TakeSent(AttemptKind.Write));

        Assert.Null(driver.Core.LeaderNode);
        driver.TakeSent(AttemptKind.Probe);
    }

    [Fact]
    public void Operation_KeepsItsDeadline()
    {
        CoreDriver driver = NewSlowDriver();
        ClerkOperation put = driver.Put("$grains/{cart}/1");

        driver.Step().Pass(10_000);

        Assert.Equal(ClerkError.DeadlineExceeded, put.Error);
    }

    [Fact]
    public void OtherReplicasOfTheController_AreAsked_OnlyAfterTheExtension()
    {
        CoreDriver driver = new(static options => (options.Controller, options.MapRefresh) = ("ctl", TimeSpan.FromSeconds(1)));
        driver.Core.ExtensionMs = ExtensionMs;
        driver.Put("key");
        ClerkAttempt first = driver.Step().Sent.Single(IsMapQuery);
        ShardPlace[] shards = [.. Enumerable.Repeat(new ShardPlace(1, 1, 1, 0, 0), ShardFunction.Default.ShardCount)];
        GroupPlace group = new(1, 1, GroupPhase.Active, 0, [new ControllerNode("n1", Guid.Empty)]);
        byte[] answer = ControllerCodec.Encode(new MapAnswer(1, new ShardMap(1, 1, [.. shards], [group], [], [])));
        driver.Core.OnReply(first, new ClerkReply(OutcomeStatus.Ok, answer, null, driver.LogTimeMs), driver.NowMs);
        driver.Sent.Clear();
        while (!driver.Sent.Exists(IsMapQuery)) driver.Step().Pass(1);

        driver.Pass(SuspectAfterMs + ExtensionMs - 2);
        Assert.Equal(first.Target, driver.Sent.Single(IsMapQuery).Target);
        driver.Pass(40);

        Assert.Contains(driver.Sent, query => IsMapQuery(query) && query.Target != first.Target);
    }

    [Fact]
    public async Task SilosClerk_TakesTheExtensionFromItsNode()
    {
        (FakeTimeProvider time, FakeReplicas replicas) = (new(), new());
        await using OrleansClerk clerk = new(replicas, null, time, null, null, new SlowHome(), links: null);
        await clerk.PutAsync("key", "1").WaitAsync(Eventually.Timeout);
        TaskCompletionSource<SubmitReply> never = new();
        TaskCompletionSource<DateTimeOffset> probed = new();
        replicas.Meet = (_, request) =>
        {
            if (request.IsQuery) probed.TrySetResult(time.GetUtcNow());
            return never.Task;
        };
        DateTimeOffset start = time.GetUtcNow();
        Task put = clerk.PutAsync("key", "2");

        await Eventually.Holds("the Clerk asks a follower", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            return probed.Task.IsCompleted;
        });

        Assert.True(await probed.Task - start >= TimeSpan.FromMilliseconds(SuspectAfterMs + ExtensionMs));
        Assert.False(put.IsCompletedSuccessfully);
    }

    private static bool IsMapQuery(ClerkAttempt attempt) => attempt.Kind == AttemptKind.Map;

    private static CoreDriver NewSlowDriver()
    {
        CoreDriver driver = new CoreDriver().FindLeader("n1");
        driver.Core.ExtensionMs = ExtensionMs;
        return driver;
    }

    private sealed class SlowHome : IHomeNode
    {
        public string? Name => null;

        long IHomeNode.ExtensionMs => ExtensionMs;

        public bool IsUp(string node) => true;

        public (long Incarnation, int Member, long Term)? WitnessOf(string group) => null;

        public Task<Task<SubmitReply>[]> SubmitAsync(SubmitRequests request) => throw new NotSupportedException();

        public Task<WatchReply> WatchAsync(long channel, int waitMs, byte[] request) => throw new NotSupportedException();
    }
}

using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>The order of a Clerk's fences and its other operations.</summary>
public sealed class FenceTests
{
    // The keys a and c share a shard; b is in the other one.
    private readonly CoreDriver _driver = new CoreDriver(static options => options.Shards = ShardFunction.FirstByteModulo(2)).FindLeader();

    [Fact]
    public void Operations_WaitForTheFenceOfTheirShard_Only()
    {
        ClerkAttempt fence = SendFence();
        _driver.Get("c");
        _driver.Put("c");
        _driver.Get("b");
        ClerkAttempt read = _driver.Step().TakeSent(AttemptKind.Read);
        Assert.Equal("b"u8.ToArray(), Assert.Single(read.Reads()).Key.ToArray());
        _driver.Ok(read);
        Assert.Empty(_driver.Pass(100).Sent);
        _driver.Ok(fence);
        Assert.Equal([AttemptKind.Write, AttemptKind.Read], _driver.Pass(100).Sent.Select(static sent => sent.Kind).OrderBy(IsRead));

        static bool IsRead(AttemptKind kind) => kind == AttemptKind.Read;
    }

    [Fact]
    public void Scan_LeavesOutAShard_UntilItsFenceIsAnswered()
    {
        SendFence();
        _driver.Submit(new ClerkOperation(new ScanRequest()));
        Assert.Equal([1], _driver.Step().TakeSent(AttemptKind.Read).ScanShards());
    }

    [Fact]
    public void Fence_OutlastsAnOutage_InWhichOtherOperationsTimeOut()
    {
        SendFence();
        ClerkOperation put = _driver.Put("c");
        _driver.Step().Pass(60_000);
        Assert.Same(put, Assert.Single(_driver.Ended));
        Assert.Equal((ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen), (put.Error, put.Outcome));
        Assert.Contains("has not fenced an evicted silo", put.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public void Operations_Continue_WhenTheClusterVersionHasNoFences()
    {
        ClerkAttempt fence = SendFence();
        _driver.Put("c");
        _driver.Step().Reply(fence, OutcomeStatus.Invalid, error: "The request needs cluster version 6");
        Assert.Equal(OperationKind.Put, Assert.Single(_driver.Pass(100).TakeSent(AttemptKind.Write).Writes()).Kind);
    }

    private ClerkAttempt SendFence()
    {
        _driver.Submit(new ClerkOperation(OperationKind.Fence, CoreDriver.Bytes("a"), new byte[sizeof(ulong)]));
        return _driver.Step().TakeSent(AttemptKind.Write);
    }
}

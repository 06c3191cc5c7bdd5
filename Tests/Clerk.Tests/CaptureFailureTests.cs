using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>Captures of a store that is not healthy. Tests/Cluster.Tests captures real clusters.</summary>
public sealed class CaptureFailureTests : IAsyncDisposable
{
    private readonly WatchedTime _time = new();
    private readonly FakeReplicas _replicas = new();
    private readonly OrleansClerk _clerk;

    public CaptureFailureTests()
    {
        _clerk = new OrleansClerk(_replicas, null, _time);
        _replicas.Describe = static replica => Task.FromResult(new ReplicaStatus { Group = replica[..2], Node = replica[3..], State = "Running", Role = replica[3..] == "n1" ? "Leader" : "Follower" });
    }

    public ValueTask DisposeAsync() => _clerk.DisposeAsync();

    [Fact]
    public async Task Groups_AreNotHeld_WhileAnotherOneHasNoLeader()
    {
        ServeMap(groups: 2);
        Func<string, Task<ReplicaStatus>> describe = _replicas.Describe!;
        _replicas.Describe = replica => replica == "g2/n1" ? new TaskCompletionSource<ReplicaStatus>().Task : describe(replica);
        Assert.Contains("g2 has no leader", await FailAsync(), StringComparison.Ordinal);
        Assert.Empty(_replicas.Holds);
    }

    [Fact]
    public async Task IncompleteCaptures_AreDropped()
    {
        ServeMap(groups: 1);
        _replicas.CapturedShards = 63;
        Assert.Contains("shard 63 is changing hands", await FailAsync(), StringComparison.Ordinal);
        Assert.NotEmpty(_replicas.Holds);
        Assert.Empty(_replicas.Captures);
    }

    [Fact]
    public async Task Capture_IsRepeated_WhenAShardHasMovedTwiceSinceTheMapWasRead()
    {
        ServeMap(groups: 1);
        _replicas.CapturedEpoch = 3;
        Assert.Contains("shard 0 is changing hands", await FailAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ARemovalOfARange_FailsWithAClerkException()
    {
        _replicas.MeetController = static _ => Task.FromResult(new SubmitReply(OutcomeStatus.Invalid, default));
        ClerkException refused = await Assert.ThrowsAsync<ClerkException>(() => _clerk.DeleteRangeAsync(new CaptureScan(), TestContext.Current.CancellationToken));
        Assert.Equal(OperationOutcome.DidNotHappen, refused.Outcome);
        Assert.IsType<ShardControllerException>(refused.InnerException);

        ServeMap(groups: 1);
        ClerkException dropped = await Assert.ThrowsAsync<ClerkException>(() => _clerk.DeleteRangeAsync(new CaptureScan(), TestContext.Current.CancellationToken));
        Assert.Equal(OperationOutcome.Unknown, dropped.Outcome);
        Assert.Contains("has dropped the capture", dropped.Message, StringComparison.Ordinal);
    }

    /// <summary>The node answers as earlier programs do: with the whole count at once.</summary>
    [Fact]
    public async Task Count_ReadsOneKeyOfEachReservedName()
    {
        ServeMap(groups: 1);
        string[] names = ["$5", "$grains/a", "$grains/b", "$grains/c", "$price", "$reminders/a", "$reminders/b", "a"];
        byte[][] keys = [.. names.Select(static name => System.Text.Encoding.UTF8.GetBytes(name))];
        int sent = 0;
        _replicas.ReadRange = request =>
        {
            byte[][] found = Array.FindAll(keys, key => new KeyRange(request.From, request.To).Contains(key));
            if (request.Content == CaptureContent.Count || found.Length == 0) return new CaptureRangePage([], found.Length, IsEnd: true);
            sent++;
            return new CaptureRangePage([(byte)found[0].Length, .. found[0], 1, 0], 0, IsEnd: found.Length == 1);
        };
        await using StoreCapture capture = await _clerk.CaptureAsync(TestContext.Current.CancellationToken);
        Assert.Equal((3, 3), (await capture.CountAsync(cancellationToken: TestContext.Current.CancellationToken), sent));
    }

    private async Task<string> FailAsync()
    {
        Task<StoreCapture> capture = _clerk.CaptureAsync(TestContext.Current.CancellationToken);
        while (!capture.IsCompleted)
        {
            // Time must stand still while the capture works, or nodes that answer at once would seem silent.
            await _time.WaitedForAsync(capture, static wait => wait <= HedgedCalls.QuestionSilence);
            _time.Advance(HedgedCalls.QuestionSilence);
        }

        return (await Assert.ThrowsAsync<TimeoutException>(() => capture)).Message;
    }

    private void ServeMap(int groups)
    {
        ShardMap map = new(
            1, 1, [.. Enumerable.Range(0, 64).Select(shard => new ShardPlace(1 + shard % groups, 1, 1 + shard % groups, 0, 0))],
            [.. Enumerable.Range(1, groups).Select(static gid => new GroupPlace(gid, 1, GroupPhase.Active, 0, [new ControllerNode("n2", Guid.Empty), new ControllerNode("n1", Guid.Empty)]))], [], []);
        _replicas.MeetController = _ => Task.FromResult(new SubmitReply(OutcomeStatus.Ok, ControllerCodec.Encode(new MapAnswer(1, map))));
    }
}

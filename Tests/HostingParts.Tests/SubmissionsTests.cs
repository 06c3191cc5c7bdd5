using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

/// <summary>The time for which a real node waits for the unfinished batches of a call. Only the test advances the node's clock.</summary>
public sealed class SubmissionsTests : IAsyncLifetime
{
    private const string Node = "n1", Group = "g1";
    private static readonly TimeSpan Hang = TimeSpan.FromSeconds(30);
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly ManualResetEventSlim _diskWorks = new(true), _loopWorks = new(true);
    private readonly WatchedTime _time = new();
    private NodeService _node = null!;

    public async ValueTask InitializeAsync()
    {
        string data = Path.Combine(_folder.Path, Node);
        ClusterDescription cluster =
            ClusterFile.Create(data, [new NodeOptions { Name = Node, DataDirectory = data, SiloPort = 0, GatewayPort = 0 }]);
        NodeServiceOptions options = new()
        {
            Node = Node, DataDirectory = data, Time = _time, MaxGather = TimeSpan.Zero,
            ChangeDisk = disk => new GatedDisk(disk, _diskWorks),
        };
        _node = await NodeService.OpenAsync(options, cluster, new NoTransport(), NullLogger.Instance);
        await _node.CreateGroupAsync(new GroupId(Group, 1), [(Node, _node.NodeId)]);
        await TickUntilAsync("the node leads", async () => await _node.Raft!.GetStateAsync(Group) is { IsLeader: true });
        // This write takes no virtual time, so all the time of later ones counts as queueing.
        Assert.Equal(OutcomeStatus.Ok, (await _node.SubmitAsync(Group, ClientConnectionTests.Put("a", "1"))).Status);
    }

    public async ValueTask DisposeAsync()
    {
        _diskWorks.Set();
        _loopWorks.Set();
        await _node.DisposeAsync();
        _diskWorks.Dispose();
        _loopWorks.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(0, 20, 20)]
    [InlineData(30, 75, 90)]
    [InlineData(200, 200, 200)]
    public async Task CallWithUnfinishedWrites_ReturnsAfterThreeTimesTheQueueingTime_WithinLimits(int queuedMs, int leastMs, int mostMs)
    {
        for (int i = 0; i < 30; i++)
        {
            _diskWorks.Reset();
            Task<SubmitReply> slow = _node.SubmitAsync(Group, ClientConnectionTests.Put("a", "2"));
            _time.Advance(TimeSpan.FromMilliseconds(queuedMs));
            _diskWorks.Set();
            Assert.Equal(OutcomeStatus.Ok, (await slow.WaitAsync(Hang, TestContext.Current.CancellationToken)).Status);
        }

        _diskWorks.Reset();
        double waitedMs = await SubmitAndAwaitLateRepliesAsync(static key => ClientConnectionTests.Put(key, "3"), _diskWorks);
        Assert.InRange(waitedMs, leastMs, mostMs);
    }

    [Fact]
    public async Task CallWithUnfinishedReads_ReturnsAfterTheCalmWait()
    {
        // The election of another group raises the event on the loop, which then answers no reads.
        TaskCompletionSource blocked = new();
        _loopWorks.Reset();
        _node.ReplicaChanged += _ =>
        {
            blocked.TrySetResult();
            _loopWorks.Wait();
        };
        Task created = _node.CreateGroupAsync(new GroupId("g2", 1), [(Node, _node.NodeId)]);
        await TickUntilAsync("the loop is blocked", () => Task.FromResult(blocked.Task.IsCompleted));
        Assert.Equal(20, await SubmitAndAwaitLateRepliesAsync(ClientConnectionTests.Get, _loopWorks));
        await created;
    }

    [Fact]
    public async Task CallWhoseBatchesFinish_ReturnsWithoutAnyTimePassing()
    {
        Task<SubmitReply>[] replies =
            await SubmitTwoAsync(static key => ClientConnectionTests.Put(key, "3")).WaitAsync(Hang, TestContext.Current.CancellationToken);
        Assert.All(replies, static reply => Assert.True(reply.IsCompletedSuccessfully));
    }

    private async Task TickUntilAsync(string what, Func<Task<bool>> condition) => await Eventually.Holds(what, () =>
    {
        _time.Advance(TimeSpan.FromMilliseconds(100));
        return condition();
    });

    private Task<Task<SubmitReply>[]> SubmitTwoAsync(Func<string, SubmitRequest> batchOf) =>
        _node.Submissions.SubmitAsync(new SubmitRequests([Group, Group], [batchOf("a"), batchOf("b")]));

    /// <returns>The milliseconds after which the call has returned.</returns>
    private async Task<double> SubmitAndAwaitLateRepliesAsync(Func<string, SubmitRequest> batchOf, ManualResetEventSlim obstacle)
    {
        Task<Task<SubmitReply>[]> call = SubmitTwoAsync(batchOf);
        TimeSpan wait = WatchedTime.LastTimeoutOfThisThread;
        Assert.False(call.IsCompleted);
        _time.Advance(wait);
        Task<SubmitReply>[] replies = await call.WaitAsync(Hang, TestContext.Current.CancellationToken);
        Assert.DoesNotContain(replies, static reply => reply.IsCompleted);
        obstacle.Set();
        SubmitReply[] late = await Task.WhenAll(replies).WaitAsync(Hang, TestContext.Current.CancellationToken);
        Assert.All(late, static reply => Assert.Equal(OutcomeStatus.Ok, reply.Status));
        return wait.TotalMilliseconds;
    }

    private sealed class WatchedTime : FakeTimeProvider
    {
        [ThreadStatic] private static TimeSpan _lastTimeout;

        public static TimeSpan LastTimeoutOfThisThread => _lastTimeout;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _lastTimeout = dueTime;
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }

    private sealed class NoTransport : IRaftTransport
    {
        public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => throw new IOException("No peers.");
    }

    /// <summary>A disk whose syncs wait for an event.</summary>
    private sealed class GatedDisk(IDisk disk, ManualResetEventSlim works) : IDisk
    {
        public string Path => disk.Path;

        public IReadOnlyList<string> List() => disk.List();

        public bool Exists(string name) => disk.Exists(name);

        public IDiskFile Open(string name) => new GatedFile(disk.Open(name), works);

        public IDiskFile Create(string name) => new GatedFile(disk.Create(name), works);

        public IDiskFile Allocate(string name, long bytes) => new GatedFile(disk.Allocate(name, bytes), works);

        public void Rename(string from, string to) => disk.Rename(from, to);

        public void Delete(string name) => disk.Delete(name);

        public void SyncDirectory() => disk.SyncDirectory();
    }

    private sealed class GatedFile(IDiskFile file, ManualResetEventSlim works) : IDiskFile
    {
        public string Name => file.Name;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination) => file.Read(offset, destination);

        public void Write(long offset, ReadOnlySpan<byte> source) => file.Write(offset, source);

        public void Sync()
        {
            works.Wait();
            file.Sync();
        }

        public void Dispose() => file.Dispose();
    }
}

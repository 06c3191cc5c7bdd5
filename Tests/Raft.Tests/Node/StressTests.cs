using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>
/// All public calls of a node at once, on real threads and real files, with state machines and disks that fail. The simulator runs a node on one thread, so it cannot see two
/// threads that touch the log. Afterwards the log must open and hold every acknowledged command. Set <c>QUORLEANS_STRESS_WRITES</c> for a longer run; 400 by default.
/// </summary>
public sealed class StressTests(ITestOutputHelper output)
{
    private static readonly int Writes = int.Parse(Environment.GetEnvironmentVariable("QUORLEANS_STRESS_WRITES") ?? "400", CultureInfo.InvariantCulture);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);
    private readonly Guid _cluster = Guid.NewGuid();
    private readonly Guid _nodeId = Guid.NewGuid();
    private readonly FaultyMachine _faulty = new() { IsDetaching = true, FailingSnapshots = 1 };
    private readonly ConcurrentBag<int> _acknowledged = [];

    [Fact]
    public async Task AllCallsAtOnce_LoseNothing()
    {
        using TemporaryDirectory folder = new();
        await RunAsync(new LocalDisk(folder.Path), async node =>
        {
            await Task.WhenAll(WriteAsync(node, 0, Writes / 2), FailGroupAsync(node));
            await WriteAsync(node, Writes / 2, Writes);
            Assert.Null(node.StopReason);
        });
        Assert.Equal(Enumerable.Range(0, Writes), _acknowledged.Order());
        await CheckAsync(folder.Path);
    }

    [Theory, Slow]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AllCallsAtOnce_OnADiskThatFails_LoseNothingAcknowledged(bool afterAReplica)
    {
        using TemporaryDirectory folder = new();
        FlakyDisk disk = new(new LocalDisk(folder.Path), long.MaxValue);
        await RunAsync(disk, async node =>
        {
            if (afterAReplica) await Task.WhenAll(WriteAsync(node, 0, Writes / 2), FailGroupAsync(node));
            disk.FailAfter(300);
            await WriteAsync(node, Writes / 2, int.MaxValue);
            await node.Failed.WaitAsync(Limit, TestContext.Current.CancellationToken);
            Assert.NotNull(node.StopReason);
        });
        await CheckAsync(folder.Path);
    }

    /// <summary>Runs a test's writes while other threads call everything else.</summary>
    private async Task RunAsync(IDisk disk, Func<RaftNode, Task> write)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using CancellationTokenSource done = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        ConcurrentDictionary<string, int> refusals = new();
        Membership alone = Membership.Initial([("n1", _nodeId)]) with { NextId = new MemberId(3) };
        await using RaftNode node = RaftNode.Start(Options, disk, new SoloNode.NoTransport(), _ => new ListMachine(), NullLogger.Instance);
        MemberId self = alone.Voters[0].Id;
        await node.CreateGroupAsync(new GroupId("g1", 1), self, alone, new ListMachine());
        await node.CreateGroupAsync(new GroupId("g2", 1), self, alone, _faulty);
        byte[][] frames = [VoteRequest("g1", self), VoteRequest("g2", self), [], [1, 2, 3]];

        Func<int, Task>[] calls =
        [
            async _ => await node.GetStateAsync("g1"),
            async _ => await node.GetStateAsync("g2"),
            async _ => await node.ProposeAsync("g2", 1, new byte[4000]),
            async _ => await node.QueryAsync("g1", 0, new byte[1]),
            async _ => await node.QueryAsync("g2", 0, new byte[1]),
            async _ => await node.LookAsync("g1", static (_, leads, _) => leads),
            async _ => await Task.WhenAll(await node.ProposeBatchesAsync([new GroupBatch("g2", 1, new byte[1]), new GroupBatch("g3", 0, new byte[1])], TimeSpan.FromSeconds(1))),
            async i => await node.ChangeMembershipAsync("g1", new MembershipChange { Expected = new LogIndex(i) }),
            async _ => await node.TransferLeadershipAsync("g1", "n2"),
            async _ => await node.IsDiskExhaustedAsync(),
            async i => await node.CreateGroupAsync(new GroupId("g3", i + 1), self, alone, new ListMachine()),
            async i => await node.EndGroupAsync(new GroupId("g3", i)),
            async _ => await node.HandleBatchAsync(frames),
            async i => await node.HandleAsync("g1", frames[i % frames.Length]),
            async i =>
            {
                AnswerSource source = new();
                node.Handle(frames[i % frames.Length], i, source);
                Assert.Equal(i, await source.Answered);
            },
            _ =>
            {
                node.RaiseTime("g1", default);
                return Task.FromResult(node.Groups.Count() + node.Load.Submissions + node.Statistics.Batches);
            },
        ];
        Task[] others = [.. calls.Select(call => Task.Run(async () =>
        {
            for (int i = 0; !done.IsCancellationRequested; i++)
            {
                try
                {
                    await call(i).WaitAsync(Limit, cancel);
                }
                catch (Exception e) when (e is RaftRefusedException or DiskException or InvalidOperationException)
                {
                    refusals.AddOrUpdate(e.GetType().Name, 1, static (_, n) => n + 1);
                }

                // Some calls complete at once. Their loops would keep the pool's threads from all other calls.
                await Task.Yield();
            }
        }, cancel))];

        try
        {
            await write(node);
        }
        finally
        {
            await done.CancelAsync();
        }

        await Task.WhenAll(others).WaitAsync(Limit, cancel);
        output.WriteLine($"{_acknowledged.Count} writes; {string.Join(", ", refusals.Select(static r => $"{r.Value} {r.Key}"))}; {node.StopReason ?? "runs"}");
    }

    /// <summary>Writes numbered commands to g1, four at a time, until the node stops.</summary>
    private Task WriteAsync(RaftNode node, int from, int to) => Task.WhenAll(Enumerable.Range(from, 4).Select(first => Task.Run(async () =>
    {
        for (int i = first; i < to; i += 4)
        {
            byte[] numbered = new byte[2000];
            BitConverter.TryWriteBytes(numbered, i);
            if (await ProposeAsync(node, "g1", numbered) != OutcomeStatus.Ok) return;
            _acknowledged.Add(i);
        }
    })));

    /// <summary>Waits until g2 has a snapshot, although the first attempt fails. Then sends a command that stops its replica.</summary>
    private async Task FailGroupAsync(RaftNode node)
    {
        while (node.StopReason is null && (await StateAsync()).Snapshot == LogIndex.Zero) await Task.Yield();
        Assert.Equal(0, _faulty.FailingSnapshots);
        Assert.Equal(OutcomeStatus.Unknown, await ProposeAsync(node, "g2", [FaultyMachine.Poison]));
        Assert.Contains("cannot be applied", (await StateAsync()).Failure, StringComparison.Ordinal);

        async Task<ReplicaState> StateAsync() => (await node.GetStateAsync("g2").WaitAsync(Limit, TestContext.Current.CancellationToken))!;
    }

    /// <summary>Proposes a command until the group's replica accepts it.</summary>
    private static async Task<OutcomeStatus> ProposeAsync(RaftNode node, string group, byte[] command)
    {
        Outcome outcome;
        do outcome = await node.ProposeAsync(group, 1, command).WaitAsync(Limit, TestContext.Current.CancellationToken);
        while (outcome.Status is OutcomeStatus.NotLeader or OutcomeStatus.Busy);
        return outcome.Status;
    }

    /// <summary>A pre-vote request from a removed member. The replica answers it and does not change.</summary>
    private byte[] VoteRequest(string group, MemberId to) => MessageCodec.Encode(
        _cluster,
        new GroupId(group, 1),
        new RaftMessage { Kind = MessageKind.RequestVote, PreVote = true, From = new MemberId(to.Value + 1), To = to, Term = new Term(1) });

    private async Task CheckAsync(string folder)
    {
        ListMachine machine = new();
        await using RaftNode node = RaftNode.Start(Options, new LocalDisk(folder), new SoloNode.NoTransport(), group => group.Name == "g1" ? machine : new FaultyMachine(), NullLogger.Instance);
        Outcome outcome;
        do outcome = await node.QueryAsync("g1", 1, new byte[1]).WaitAsync(Limit, TestContext.Current.CancellationToken);
        while (outcome.Status == OutcomeStatus.NotLeader);
        Assert.Equal(OutcomeStatus.Ok, outcome.Status);
        int[] stored = [.. machine.Items.Select(static item => BitConverter.ToInt32(item))];
        Assert.Equal(stored.Length, stored.Distinct().Count());
        Assert.Empty(_acknowledged.Except(stored));
    }

    private RaftNodeOptions Options => new()
    {
        ClusterId = _cluster, Node = "n1", NodeId = _nodeId, LogSegmentBytes = 64 << 10, SnapshotThresholdBytes = 256 << 10, SnapshotGrowth = 0, RetainedBytes = 0,
    };

    private sealed class AnswerSource : IAnswerSink
    {
        private readonly TaskCompletionSource<long> _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Completes with the number of the answered request.</summary>
        internal Task<long> Answered => _answered.Task;

        public void Answer(long number, byte[] answer) => _answered.SetResult(number);
    }
}

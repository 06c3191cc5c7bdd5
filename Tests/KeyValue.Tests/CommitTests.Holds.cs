using Quorleans.KeyValue.Store;
using static Quorleans.KeyValue.Tests.TestStore;
using static Quorleans.KeyValue.Tests.Transactions;

namespace Quorleans.KeyValue.Tests;

// Leases and times to live that end while a transaction is prepared, and the results of a commit by another client.
public sealed partial class CommitTests
{
    private const string ShortLife = "\u0010\u0001\0\0\0\0\0\0"; // 272 ms
    private static readonly TransactionId _second = new(5000, Client(9), 2);

    private static TransactionStep[] LeasedCounter =>
        [Step(OperationKind.PutLeased, "e", "100", 7), Step(OperationKind.Increment, "e", number: 1)];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ALease_EndsAfterTheCommit_WhenItsTimeIsOverWhileItIsPrepared(bool restarts)
    {
        GrantWithKey(_store);
        Prepare([], LeasedCounter);
        _store.Pass(1000);
        if (restarts) _store.RestoreFrom(_store.Snapshot());
        _store.Pass(1000);
        Assert.Equal("leased", _store.Get("a").Value);
        Assert.Equal("Ok: Ok@2 Ok@3=101", Render(Do(CommitPhase.Commit)));
        Assert.Equal((0, null), (_store.Machine.Statistics.Keys, _store.Machine.Alarm));
    }

    [Theory]
    [InlineData(CommitPhase.Commit)]
    [InlineData(CommitPhase.Abort)]
    public void ALeasesKeys_EndInOneStep_WhenATransactionHasLockedOneOfThem(CommitPhase end)
    {
        GrantWithKey(_store);
        _store.Apply1(1, Of(OperationKind.PutLeased, 3, "e", "too", number: 7));
        Prepare([Exists("a")], []);
        Prepare([Exists("a")], [], _second);
        _store.Pass(1000);
        Do(end);
        Assert.Equal(["a", "e"], _store.Scan().Keys);
        Do(end, _second);
        Assert.Empty(_store.Scan().Keys);
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("i", false)]
    [InlineData("m", true)]
    public void APreparation_Waits_WhenItWouldKeepALeaseOrKeyLongerWhoseTimeIsOver(string key, bool putsLeased)
    {
        GrantWithKey(_store);
        _store.Apply1(1, Of(OperationKind.PutExpiring, 3, "i", "5", number: 100));
        Prepare([Exists("a"), Exists("i")], []);
        _store.Pass(1000);
        TransactionStep[] steps = [putsLeased ? Step(OperationKind.PutLeased, key, "1", 7) : Get(key)];
        Assert.Equal(_id, Held(Prepare([], steps, _second)).Transaction);
        Do(CommitPhase.Commit);
        Assert.Equal(putsLeased ? "LeaseNotFound" : "Ok: NotFound", Render(Prepare([], steps, _second)));
    }

    [Fact]
    public void AKeyWhoseTimeIsOver_EndsWithTheCommit_UnlessItIsPutAgain()
    {
        _store.Apply1(1, Of(OperationKind.PutExpiring, 1, "a", "5", number: 100));
        _store.Apply1(1, Of(OperationKind.PutExpiring, 2, "e", "5", number: 100));
        Prepare([], [Step(OperationKind.Increment, "a", number: 1), Put("e", "new")]);
        _store.Pass(1000);
        Assert.Equal("Ok: Ok@3=6 Ok@4", Render(Do(CommitPhase.Commit)));
        Assert.Equal(["e"], _store.Scan().Keys);
    }

    [Fact]
    public void AHeldLease_LivesOn_WhenItIsRenewed()
    {
        GrantWithKey(_store);
        Prepare([], LeasedCounter);
        _store.Pass(1000);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Of(OperationKind.RenewLease, 3, "a", number: 7)).Status);
        Do(CommitPhase.Commit);
        Assert.Equal("101", _store.Get("e").Value);
        _store.Pass(1000);
        Assert.Empty(_store.Scan().Keys);
    }

    [Theory]
    [InlineData(OperationKind.PutLeased)]
    [InlineData(OperationKind.RenewLease)]
    [InlineData(OperationKind.RevokeLease)]
    public void AnOperationOnALease_Waits_WhileATransactionGrantsIt(OperationKind kind)
    {
        Prepare([], [Step(OperationKind.GrantLease, "a", ShortLife, 7)]);
        Held(_store.Apply1(1, Of(kind, 1, "e", number: 7)));
        Held(_store.Apply1(1, Write(2, [], [Step(OperationKind.PutLeased, "i", "1", 7)])));
        Do(CommitPhase.Commit);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Of(kind, 1, "e", number: 7)).Status);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void AHeldLease_MovesWithItsShard_WheneverTheCopyBegins(int before)
    {
        HandoffPair pair = new();
        GrantWithKey(pair.Source);
        Action[] steps = [() => pair.Source.Apply1(9, StepOf(CommitPhase.Prepare, _id, [], LeasedCounter)), () => pair.Source.Pass(1000)];
        foreach (Action step in steps[..before]) step();
        pair.Copy();
        foreach (Action step in steps[before..]) step();
        pair.Destination.Now = pair.Source.Now;
        pair.Finish();
        pair.Destination.Pass(1000);
        Assert.Equal("leased", pair.Destination.Get("a").Value);
        Assert.Equal("Ok: Ok@2 Ok@3=101", Render(pair.Destination.Apply1(9, StepOf(CommitPhase.Commit, _id))));
        Assert.Empty(pair.Destination.Scan().Keys);
    }

    [Fact]
    public void AMove_ReplaysByTheRulesOfTheSource_WhenItsVersionRisesMeanwhile()
    {
        HandoffPair pair = new() { Source = new TestStore(null, ShardFunction.HashTag(1), HandoffPair.A, version: 2) };
        GrantWithKey(pair.Source);
        pair.Copy();
        pair.Source.Apply1(9, StepOf(CommitPhase.Prepare, _id, [Exists("a")], []));
        pair.Source.ApplyPayload(RaiseVersion.Encode(ClusterFormats.Holds), wantResult: false);
        pair.Source.Apply1(9, StepOf(CommitPhase.Prepare, _second, [], LeasedCounter));
        pair.Finish();
        Assert.Equal(HandoffPair.Status(pair.Source).Seal, HandoffPair.Status(pair.Destination).Seal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AGroupOfVersion2_RefusesHoldsInAMove_UntilItsVersionRises(bool inCopy)
    {
        TestStore older = new(null, ShardFunction.HashTag(1), HandoffPair.B, ownsAll: false, version: 2);
        HandoffPair pair = new(HandoffLimits.Default) { Destination = older };
        GrantWithKey(pair.Source);
        if (!inCopy) pair.Copy();
        pair.Source.Apply1(9, StepOf(CommitPhase.Prepare, _id, [], LeasedCounter));
        if (inCopy)
        {
            pair.Source.Step(HandoffPair.Command(HandoffKind.ExportBegin));
            pair.PullAndStep();
        }

        Assert.True(HandoffPair.ToCommand(pair.Pull(), HandoffPair.Move, out HandoffCommand command));
        Assert.Contains("needs cluster version 3", pair.Destination.Machine.Validate(command.ToArray(), false), StringComparison.Ordinal);
        pair.Destination.ApplyPayload(RaiseVersion.Encode(ClusterFormats.Holds), wantResult: false);
        pair.Finish();
    }

    [Theory]
    [InlineData(2, "NotFound")]
    [InlineData(3, "Ok: Ok@2")]
    public void TheClientOfATransaction_GetsItsVersions_WhenAnotherOneHasCommittedIt(int version, string expected)
    {
        _store = new TestStore(shardFunction: _shards, version: version);
        Prepare([], [Put("a", "1")]);
        _store.Apply1(1, Put(1, "e", "1"));
        Assert.Equal(OperationStatus.Ok, _store.Apply1(2, StepOf(CommitPhase.Commit, _id)).Status);
        Assert.Equal(OperationStatus.NotFound, _store.Apply1(3, StepOf(CommitPhase.Commit, _id)).Status);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(2, "a", "later")).Status);
        Assert.Empty(_store.Machine.DescribeTransactions());
        _store.RestoreFrom(_store.Snapshot());
        Assert.Equal(expected, Render(Do(CommitPhase.Commit)));
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Commit).Status);
        Assert.Equal("later", _store.Get("a").Value);
    }

    [Fact]
    public void ResultsThatNobodyFetches_AreLimited_AndEndAfterTheRetention()
    {
        for (int i = 0; i <= TransactionTable.MostResults; i++)
        {
            Assert.Equal(OperationStatus.Ok, Prepare([], [Put("a", "1")], _id with { Number = i }).Status);
            _store.Apply1(2, StepOf(CommitPhase.Commit, _id with { Number = i }));
        }

        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Commit, _id with { Number = 0 }).Status);
        Assert.Equal(OperationStatus.Ok, Do(CommitPhase.Commit, _id with { Number = 1 }).Status);
        _store.Now = _id.DeadlineMs + KeyValueLimits.Default.ResultRetentionMs + 1;
        for (int i = 1; i < 20; i++) _store.Apply1(1, Put(i, "a", "2"));
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Commit, _id with { Number = 2 }).Status);
    }

    private static void GrantWithKey(TestStore store)
    {
        store.Apply1(1, Of(OperationKind.GrantLease, 1, "a", ShortLife, number: 7));
        store.Apply1(1, Of(OperationKind.PutLeased, 2, "a", "leased", number: 7));
    }
}

using Quorleans.KeyValue.Store;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.TestStore;
using static Quorleans.KeyValue.Tests.Transactions;

namespace Quorleans.KeyValue.Tests;

/// <summary>Transactions over several shards, step by step.</summary>
public sealed partial class CommitTests
{
    private static readonly ShardFunction _shards = ShardFunction.FirstByteModulo(4);
    private static readonly TransactionId _id = new(5000, Client(9), 1);
    private TestStore _store = new(shardFunction: _shards);
    private long _sequence = 100;

    [Fact]
    public void PreparedKeys_AnswerNobody_UntilTheyAreCommitted()
    {
        _store.Apply1(1, Put(1, "a", "5"));
        OperationResult prepared = Prepare([Exists("a")], [Step(OperationKind.Increment, "a", number: 2), Put("e", "new")]);
        Assert.Equal("Ok: Ok@2=7 Ok@3", Render(prepared));
        HeldKey held = Held(_store.Query(ReadOperation.Get("a"u8.ToArray()))[0]);
        Assert.Equal(new HeldKey(_id, new ShardId(2), _shards.Of("a"u8)), held);
        Assert.Equal(held, Held(_store.Apply1(1, Put(2, "a", "6"))));
        Assert.Equal(held, Held(_store.Apply1(1, Put(2, "e", "6"))));
        Assert.Equal(held, Held(_store.Apply1(1, Write(2, [], [Put("i", "1"), Get("e")]))));
        Assert.Equal(held, Held(_store.Query(Read([], [Get("i"), Get("a")]))[0]));
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(3, "i", "6")).Status);

        OperationResult committed = Do(CommitPhase.Commit);
        Assert.Equal("Ok: Ok@3=7 Ok@4", Render(committed));
        Assert.Equal(("7", 3), _store.Get("a"));
        Assert.Equal(("new", 4), _store.Get("e"));
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Commit).Status);
        // The refused write comes again under its sequence number.
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(2, "a", "6")).Status);
    }

    [Fact]
    public void APreparation_IsRefused_WhenItsClientsSessionIsFull()
    {
        TestStore store = new(KeyValueLimits.Default with { MaxValueBytes = 200, MaxTransactionResultBytes = 300, MaxSessionResultBytes = 3500 }, _shards);
        store.Apply1(1, Put(1, "a", new string('x', 100)));
        while (store.Apply1(9, Write(++_sequence, [], [Get("a")])).Status == OperationStatus.Ok) Assert.True(_sequence < 200);
        Assert.Equal(OperationStatus.Busy, store.Apply1(9, StepOf(CommitPhase.Prepare, _id, [], [Get("a"), Put("e", "1")])).Status);
        Assert.Equal(OperationStatus.Busy, store.Apply1(9, StepOf(CommitPhase.Decide, _id, [], [Get("a"), Put("e", "1")])).Status);
        Assert.Equal(OperationStatus.Ok, store.Apply1(2, StepOf(CommitPhase.Prepare, _id, [], [Get("a"), Put("e", "1")])).Status);
    }

    [Fact]
    public void AbortedKeys_AreAsBefore()
    {
        _store.Apply1(1, Put(1, "a", "5"));
        Prepare([], [Put("a", "6")]);
        Assert.Equal(OperationStatus.Ok, Do(CommitPhase.Abort).Status);
        Assert.Equal(("5", 1), _store.Get("a"));
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Commit).Status);
        Assert.Equal(("5", 1), _store.Get("a"));
    }

    [Fact]
    public void KeysThatAreOnlyRead_CanBeRead_ByOtherTransactionsToo()
    {
        _store.Apply1(1, Put(1, "a", "5"));
        Prepare([Exists("a")], [Put("e", "1")]);
        Assert.Equal(("5", 1), _store.Get("a"));
        TransactionId other = _id with { Number = 2 };
        Assert.Equal(OperationStatus.Ok, Prepare([Exists("a")], [Put("i", "1")], other).Status);
        Assert.Equal(OperationStatus.Busy, _store.Apply1(1, Put(2, "a", "6")).Status);
        Do(CommitPhase.Commit);
        Assert.Equal(OperationStatus.Busy, _store.Apply1(1, Put(2, "a", "6")).Status);
        Do(CommitPhase.Commit, other);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(2, "a", "6")).Status);
    }

    [Fact]
    public void AFalseComparison_NamesItsKey_AndLocksNothing()
    {
        _store.Apply1(1, Put(1, "a", "5"));
        OperationResult result = Prepare([Exists("a"), Missing("a")], [Put("a", "6")]);
        Assert.Equal((OperationStatus.CompareFailed, 1L, "a"), (result.Status, result.Version, UTF8.GetString(result.Value.Span)));
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(2, "a", "6")).Status);
    }

    [Fact]
    public void AnImpossibleOperation_IsRefusedWhenItIsPrepared()
    {
        _store.Apply1(1, Put(1, "a", "text"));
        Assert.Equal(OperationStatus.NotANumber, Prepare([], [Put("e", "1"), Step(OperationKind.Increment, "a", number: 1)]).Status);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Put(2, "a", "6")).Status);
    }

    [Fact]
    public void OnALockedKey_OnePreparationWaits_AndTheOtherGivesUp()
    {
        Prepare([], [Put("a", "1")]);
        TransactionId other = _id with { Number = 2 };
        Assert.Equal(OperationStatus.Busy, Prepare([], [Put("a", "2")], other).Status);
        Assert.Equal(OperationStatus.NotFound, Prepare([], [Put("a", "2")], other, CommitPhase.TryPrepare).Status);
        Do(CommitPhase.Commit);
        Assert.Equal(OperationStatus.Ok, Prepare([], [Put("a", "2")], other).Status);
    }

    [Fact]
    public void TheDecision_Remains_UntilItIsForgotten()
    {
        Assert.Equal("Ok: Ok@1", Render(Decide([], [Put("a", "1")])));
        Assert.Equal(("1", 1), _store.Get("a"));
        Assert.Equal(OperationStatus.Ok, Do(CommitPhase.Resolve).Status);
        _store.RestoreFrom(_store.Snapshot());
        Assert.Equal(OperationStatus.Ok, Do(CommitPhase.Resolve).Status);
        Assert.Equal(OperationStatus.Ok, Do(CommitPhase.Forget).Status);
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Resolve).Status);
    }

    [Fact]
    public void WithoutADecision_WhoAsksAborts_AndALateDecisionFindsThat()
    {
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Resolve).Status);
        _store.RestoreFrom(_store.Snapshot());
        Assert.Equal(OperationStatus.NotFound, Decide([], [Put("a", "1")]).Status);
        Assert.Equal((null, 0), _store.Get("a"));
    }

    [Fact]
    public void AfterItsDeadline_NoTransactionIsCommitted()
    {
        _store.Now = _id.DeadlineMs + 1;
        Assert.Equal(OperationStatus.NotFound, Decide([], [Put("a", "1")]).Status);
        Assert.Equal((null, 0), _store.Get("a"));
    }

    [Fact]
    public void AScan_EndsBeforeAKeyThatATransactionWrites()
    {
        foreach (string key in (string[])["a", "b", "f"]) _store.Apply1(1, Put(++_sequence, key, "1"));
        Prepare([], [Put("e", "1")]);
        AssertPage(["a", "b"], "b", _store.Scan());
        Assert.Equal(OperationStatus.Busy, _store.Query(ReadOperation.Scan(default, default, default, "b"u8.ToArray(), 10))[0].Status);
        AssertPage(["f"], null, _store.Scan(from: "f"));
        Do(CommitPhase.Commit);
        AssertPage(["a", "b", "e", "f"], null, _store.Scan());
    }

    [Fact]
    public void SnapshotsAndHandoffs_CarryLocksAndOperations()
    {
        HandoffPair pair = new(new HandoffLimits { ChunkBytes = 60, DeltaBytes = 100, FinalBytes = 150 });
        pair.Source.Apply1(1, Put(1, "a", "5"));
        for (int i = 0; i < 5; i++) pair.Source.Apply1(1, StepOf(CommitPhase.Prepare, _id with { Number = i }, [], [Put($"key{i}", "1")]));
        pair.Source.RestoreFrom(pair.Source.Snapshot());
        pair.Copy();
        pair.Source.Apply1(1, StepOf(CommitPhase.Commit, _id with { Number = 1 }));
        pair.Source.Apply1(1, StepOf(CommitPhase.Prepare, _id, [], [Put("a", "6")]));
        pair.Finish();
        Assert.Equal(OperationStatus.Busy, pair.Destination.Query(ReadOperation.Get("key3"u8.ToArray()))[0].Status);
        Assert.Equal("1", pair.Destination.Get("key1").Value);
        pair.Destination.Apply1(1, StepOf(CommitPhase.Commit, _id with { Number = 3 }));
        Assert.Equal("1", pair.Destination.Get("key3").Value);
    }

    [Fact]
    public void LockedKeys_DoNotExpire_AndEndedLeasesDoNotStopACommit()
    {
        // Logs of cluster version 2 must give the state that its programs had. Later transactions hold their leases.
        _store = new TestStore(shardFunction: _shards, version: 2);
        _store.Apply1(1, Of(OperationKind.PutExpiring, 1, "a", "5", number: 1000));
        _store.Apply1(1, Of(OperationKind.GrantLease, 2, "e", "\u0010\u0001\0\0\0\0\0\0", number: 7));
        Prepare([Exists("a")], [Step(OperationKind.Increment, "a", number: 1), Step(OperationKind.PutLeased, "e", "leased", 7), Step(OperationKind.PutLeased, "i", "leased", 7)]);
        for (int i = 0; i < 4; i++) _store.Pass(500);
        Assert.Equal("Ok: Ok@2=6 Ok@3 Ok@5", Render(Do(CommitPhase.Commit)));
        Assert.Equal("6", _store.Get("a").Value);
        Assert.Null(_store.Get("e").Value);
        _store.Pass(1500);
        Assert.Null(_store.Get("a").Value);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("e")]
    public void ALease_IsRevokedOnlyAfterTransactionsThatUseIt(string key)
    {
        _store.Apply1(1, Of(OperationKind.GrantLease, 1, "a", "\u0010\u0001\0\0\0\0\0\0", number: 7));
        _store.Apply1(1, Of(OperationKind.PutLeased, 2, "a", "leased", number: 7));
        Prepare(key == "a" ? [Exists("a")] : [], [key == "a" ? Put("i", "1") : Step(OperationKind.PutLeased, "e", "too", 7)]);
        Held(_store.Apply1(1, Of(OperationKind.RevokeLease, 3, "a", number: 7)));
        Assert.Equal("leased", _store.Get("a").Value);
        Do(CommitPhase.Commit);
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Of(OperationKind.RevokeLease, 3, "a", number: 7)).Status);
        Assert.Equal([null, null], [_store.Get("a").Value, _store.Get("e").Value]);
    }

    [Fact]
    public void PreparedTransactions_AreLimited_AndTheirDecisionsAreNot()
    {
        for (int i = 0; i < TransactionTable.MostPrepared; i++) Assert.Equal(OperationStatus.Ok, Prepare([], [Put($"e{i}", "1")], _id with { Number = 10 + i }).Status);
        OperationResult refused = Prepare([], [Put("a", "1")]);
        Assert.Equal((OperationStatus.Busy, 0), (refused.Status, refused.Value.Length));
        Assert.Equal(OperationStatus.Ok, Decide([], [Put("a", "1")]).Status);
        Assert.Equal(OperationStatus.NotFound, Do(CommitPhase.Resolve, _id with { Number = 2 }).Status);
        Do(CommitPhase.Abort, _id with { Number = 10 });
        Do(CommitPhase.Abort, _id with { Number = 11 });
        Do(CommitPhase.Abort, _id with { Number = 12 });
        Assert.Equal(OperationStatus.Ok, Prepare([], [Put("i", "1")], _id with { Number = 3 }).Status);
    }

    [Fact]
    public void AnIdThatIsUsedAgain_ChangesNothing()
    {
        Prepare([], [Put("a", "1")]);
        Assert.Equal(OperationStatus.NotFound, Prepare([], [Put("e", "1")]).Status);
        Do(CommitPhase.Commit);
        Decide([], [Put("i", "1")]);
        Assert.Equal(OperationStatus.NotFound, Decide([], [Put("i", "2")]).Status);
        Assert.Equal(["1", null, "1"], [_store.Get("a").Value, _store.Get("e").Value, _store.Get("i").Value]);
        _store.RestoreFrom(_store.Snapshot());
    }

    [Fact]
    public void AKeyThatIsOver_IsMissing_AlsoOnceItIsLocked()
    {
        // So many keys that one entry does not remove them all.
        for (int i = 0; i < 5000; i += 1000) _store.Apply(1, [.. Enumerable.Range(i, 1000).Select(n => Of(OperationKind.PutExpiring, n + 1, $"a{n:D4}", "5", number: 1000))]);
        _store.Pass(2000);
        Prepare([Missing("a4999")], [Get("a4999"), Put("e", "1")]);
        Assert.StartsWith("Ok: NotFound Ok@", Render(Do(CommitPhase.Commit)), StringComparison.Ordinal);
    }

    [Fact]
    public void ACluster_ThatIsHalfUpgraded_RefusesByName()
    {
        TestStore old = new(shardFunction: _shards, version: 1);
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(Client(1));
        Assert.True(batch.TryAdd(StepOf(CommitPhase.Prepare, _id, [], [Put("a", "1")])));
        Assert.Contains("needs cluster version 2", old.Machine.Validate(batch.ToArray(), isQuery: false), StringComparison.Ordinal);
    }

    [Fact]
    public void KeysOfAnotherShard_AreRefused()
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(Client(1));
        Assert.True(batch.TryAdd(StepOf(CommitPhase.Prepare, _id, [], [Put("b", "1")])));
        Assert.Contains("shard", _store.Machine.Validate(batch.ToArray(), isQuery: false), StringComparison.Ordinal);
    }

    private static void AssertPage(string[] keys, string? next, (string[] Keys, string? Next) page)
    {
        Assert.Equal(keys, page.Keys);
        Assert.Equal(next, page.Next);
    }

    private OperationResult Prepare(TransactionCompare[] compares, TransactionStep[] steps, TransactionId? id = null, CommitPhase phase = CommitPhase.Prepare) =>
        _store.Apply1(9, StepOf(phase, id ?? _id, compares, steps));

    private OperationResult Decide(TransactionCompare[] compares, TransactionStep[] steps) => _store.Apply1(9, StepOf(CommitPhase.Decide, _id, compares, steps));

    private OperationResult Do(CommitPhase phase, TransactionId? id = null) => _store.Apply1(9, StepOf(phase, id ?? _id));

    private WriteOperation StepOf(CommitPhase phase, TransactionId id, TransactionCompare[]? compares = null, TransactionStep[]? steps = null)
    {
        byte[] body = compares is null ? [] : TransactionCodec.Encode(compares, steps, []);
        byte[] value = compares is null ? CommitStep.Encode(id) : phase == CommitPhase.Decide ? CommitStep.Encode(id, [new ShardId(3)], body) : CommitStep.Encode(id, new ShardId(2), body);
        return new WriteOperation { Kind = OperationKind.CommitStep, Sequence = ++_sequence, Key = "a"u8.ToArray(), Number = (long)phase, Value = value };
    }

    private static HeldKey Held(OperationResult result)
    {
        Assert.Equal(OperationStatus.Busy, result.Status);
        Assert.True(HeldKey.TryRead(result.Value.Span, out HeldKey held));
        return held;
    }
}

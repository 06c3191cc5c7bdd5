using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>Transactions over several shards, from the Clerk's core to a real store.</summary>
public sealed partial class SharedTransactionTests
{
    private readonly KeyValueStateMachine _store = new();
    private long _index;
    private long _logTimeMs;

    [Fact]
    public void KeysOfSeveralShards_ChangeTogether()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        TxnResult first = Run(driver, Txn.Of(Do.Put("a", "1"), Do.Increment("b", 5), Do.Get("a"), Do.Append("c", "x")));
        Assert.True(first.Succeeded);
        Assert.Equal([null, "5", "1", null], first.Steps.Select(static step => step.Text));
        Assert.All(first.Steps, static step => Assert.True(step.Version > 0));
        TxnResult second = Run(driver, Txn.If(When.Value("a", "1"), When.Version("b", first.Steps[1].Version)).Then(Do.Delete("a"), Do.Increment("b", -2)).Else(Do.Put("d", "never")));
        Assert.True(second.Succeeded);
        Assert.Equal([null, "3", "x", null], Run(driver, Txn.Of(Do.Get("a"), Do.Get("b"), Do.Get("c"), Do.Get("d"))).Steps.Select(static step => step.Text));
        Settle(driver, 1000);
        Assert.Equal(0, driver.Core.Outstanding);
    }

    [Fact]
    public void AFalseComparison_RunsTheOtherList()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        Run(driver, Txn.Of(Do.Put("a", "1"), Do.Put("b", "2")));
        TxnResult result = Run(driver, Txn.If(When.Exists("a"), When.Missing("b")).Then(Do.Put("c", "never")).Else(Do.Get("a"), Do.Put("d", "3")));
        Assert.False(result.Succeeded);
        Assert.Equal("1", result.Steps[0].Text);
        Assert.Empty(Run(driver, Txn.If(When.Missing("a")).Then(Do.Put("c", "never"))).Steps);
        Assert.Equal([null, "3"], Run(driver, Txn.Of(Do.Get("c"), Do.Get("d"))).Steps.Select(static step => step.Text));
        TxnResult read = Run(driver, Txn.If(When.Value("a", "2")).Then(Do.Get("a")).Else(Do.Get("b"), Do.Get("a")));
        Assert.False(read.Succeeded);
        Assert.Equal(["2", "1"], read.Steps.Select(static step => step.Text));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 2)]
    public void WithoutVersions_TheDecisionIsAnswered_AndReadsWaitForTheRest(bool isWithout, int expected)
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        Txn transaction = Txn.Of(Do.Increment("a", 4), Do.Increment("b", 5));
        ClerkOperation operation = driver.Submit(new ClerkOperation(isWithout ? transaction.WithoutVersions() : transaction));
        driver.Step();
        int answers = 0;
        for (; !operation.IsDone; answers++) Answer(driver, driver.TakeSent(AttemptKind.Write));
        Assert.Equal(expected, answers);
        Assert.Equal(["4", "5"], operation.ResultTransaction!.Steps.Select(static step => step.Text));
        Assert.Equal(["4", "5"], Run(driver, Txn.Of(Do.Get("a"), Do.Get("b"))).Steps.Select(static step => step.Text));
        Settle(driver, 1000);
        Assert.Equal(0, driver.Core.Outstanding);
    }

    [Fact]
    public void ReadsOnly_AreNotLogged()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        Run(driver, Txn.Of(Do.Put("a", "1"), Do.Put("b", "2")));
        Settle(driver, 1000);
        long before = _index;
        Assert.Equal(["1", "2"], Run(driver, Txn.Of(Do.Get("a"), Do.Get("b"))).Steps.Select(static step => step.Text));
        Assert.Equal(before, _index);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 4)]
    public void AMissingKey_ThatWasSetAndRemovedMeanwhile_IsReadAgain(bool isSet, int rounds)
    {
        CoreDriver driver = new CoreDriver().FindLeader(), other = new CoreDriver(client: 8).FindLeader();
        Run(driver, Txn.Of(Do.Put("b", "2"), Do.Put("c", "3")));
        Settle(driver, 1000);
        ClerkOperation read = driver.Submit(new ClerkOperation(Txn.Of(Do.Get("a"), Do.Get("b"))));
        driver.Step();
        int sent = 0;
        for (; !read.IsDone; sent++)
        {
            while (driver.Sent.Count == 0) driver.Pass(1);
            Answer(driver, driver.TakeSent(AttemptKind.Read));
            if (sent == 0 && isSet) Run(other, Txn.Of(Do.Put("a", "1"), Do.Delete("a")));
        }

        Assert.Equal(rounds, sent);
        Assert.Equal([null, "2"], read.ResultTransaction!.Steps.Select(static step => step.Text));
    }

    [Fact]
    public void AnImpossibleOperation_ChangesNothing()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        Run(driver, Txn.Of(Do.Put("a", "text"), Do.Put("b", "2")));
        foreach ((string one, string other) in ((string, string)[])[("a", "b"), ("b", "a")])
        {
            ClerkOperation operation = driver.Submit(new ClerkOperation(Txn.Of(Do.Increment(one), Do.Increment(other))));
            Settle(driver, 100);
            Assert.Equal((ClerkError.NotANumber, OperationOutcome.DidNotHappen), (operation.Error, operation.Outcome));
        }

        Assert.Equal(["text", "2"], Run(driver, Txn.Of(Do.Get("a"), Do.Get("b"))).Steps.Select(static step => step.Text));
    }

    [Theory]
    [InlineData("b")]
    [InlineData("d")]
    [InlineData("e")]
    [InlineData("f")]
    public void AnImpossibleOperation_DoesNotMatter_IfAComparisonInAnotherShardIsFalse(string guard)
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        Run(driver, Txn.Of(Do.Put("a", "text"), Do.Put(guard, "1")));
        Assert.False(Run(driver, Txn.If(When.Missing(guard)).Then(Do.Increment("a")).Else(Do.Put("c", "x"))).Succeeded);
        Assert.Equal("x", Run(driver, Txn.Of(Do.Get("c"))).Steps[0].Text);

        ClerkOperation operation = driver.Submit(new ClerkOperation(Txn.If(When.Exists(guard)).Then(Do.Increment("a")).Else(Do.Put("c", "y"))));
        Settle(driver, 100);
        Assert.Equal((ClerkError.NotANumber, OperationOutcome.DidNotHappen), (operation.Error, operation.Outcome));
        Settle(driver, 1000);
        Assert.Equal(["text", "x"], Run(driver, Txn.Of(Do.Get("a"), Do.Get("c"))).Steps.Select(static step => step.Text));
        Assert.Equal(0, driver.Core.Outstanding);
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, "1")]
    [InlineData(3, "1")]
    public void AClientThatDies_LocksKeysForASecond_AndLeavesAllOrNothing(int answered, string? value)
    {
        // Its messages: prepare at one shard, decide at the other, commit at the first.
        CoreDriver dying = new CoreDriver().FindLeader();
        dying.Submit(new ClerkOperation(Txn.Of(Do.Put("a", "1"), Do.Put("b", "1"))));
        dying.Step();
        for (int i = 0; i < answered; i++) Answer(dying, dying.TakeSent(AttemptKind.Write));

        CoreDriver next = new CoreDriver(client: 8).FindLeader();
        ClerkOperation a = next.Get("a"), b = next.Get("b");
        Settle(next, 1500);
        Assert.Equal((value is not null, value is not null), (a.ResultFlag, b.ResultFlag));
        Assert.True(a.IsDone && b.IsDone && a.Error is null && b.Error is null);
        if (answered > 1) return;

        // Its decision comes late.
        Answer(dying, dying.TakeSent(AttemptKind.Write));
        Assert.False(Run(next, Txn.Of(Do.Get("a"), Do.Get("b"))).Steps[1].Found);
    }

    [Fact]
    public void ACancelledTransaction_UnlocksItsKeys()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        ClerkOperation operation = driver.Submit(new ClerkOperation(Txn.Of(Do.Put("a", "1"), Do.Put("b", "1"))));
        driver.Step();
        ClerkAttempt prepare = driver.TakeSent(AttemptKind.Write);
        driver.Core.Cancel(operation);
        driver.Step();
        Answer(driver, prepare);
        ClerkOperation a = driver.Get("a"), b = driver.Get("b");
        Settle(driver, 200);
        Assert.True(a.IsDone && b.IsDone && !a.ResultFlag && !b.ResultFlag);
        Assert.Equal(0, driver.Core.Outstanding);
    }

    private TxnResult Run(CoreDriver driver, Txn transaction)
    {
        ClerkOperation operation = driver.Submit(new ClerkOperation(transaction));
        for (int i = 0; i < 100 && !operation.IsDone; i++) Settle(driver, 5);
        Assert.Null(operation.ErrorMessage);
        return operation.ResultTransaction!;
    }

    private void Settle(CoreDriver driver, long milliseconds)
    {
        driver.Step();
        for (long end = driver.NowMs + milliseconds; ; driver.Pass(1))
        {
            while (driver.Sent.Count > 0)
            {
                ClerkAttempt next = driver.Sent[0];
                driver.Sent.RemoveAt(0);
                Answer(driver, next);
            }

            if (driver.NowMs >= end) return;
        }
    }

    private void Answer(CoreDriver driver, ClerkAttempt attempt)
    {
        _logTimeMs = Math.Max(_logTimeMs, driver.LogTimeMs);
        ReadOnlyMemory<byte> results = attempt.IsQuery ? _store.Query(attempt.Payload) : Apply(attempt.Payload);
        driver.Core.OnReply(attempt, new ClerkReply(OutcomeStatus.Ok, results, null, _logTimeMs), driver.NowMs);
        driver.Step();
    }

    private ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> payload)
    {
        Assert.Null(_store.Validate(payload, isQuery: false));
        return _store.Apply(new LogEntry(new LogIndex(++_index), new Term(1), EntryKind.Command, new LogTime(_logTimeMs), payload), wantResult: true);
    }
}

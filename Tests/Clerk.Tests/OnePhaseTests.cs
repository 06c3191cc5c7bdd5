using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>The Clerk's choice between one phase and two.</summary>
public sealed class OnePhaseTests
{
    private readonly CoreDriver _driver = new CoreDriver(static options => options.Shards = ShardFunction.FirstByteModulo(3)).FindLeader();

    [Theory]
    [InlineData(false, OperationKind.CommitStep)]
    [InlineData(true, OperationKind.GroupTransaction)]
    public void OnePhase_IsSentOnlyToAGroupThatOffersIt(bool offers, OperationKind kind)
    {
        Begin(offers);
        Assert.Equal(kind, Assert.Single(Next().Writes()).Kind);
    }

    [Theory]
    [InlineData(GroupTransaction.Locked, 7)]
    [InlineData(GroupTransaction.Unavailable, 1)]
    public void DeclinedTransaction_TakesTwoPhases(long reason, int attempts)
    {
        Begin();
        for (int i = 0; i < attempts; i++)
        {
            ClerkAttempt attempt = Next();
            Assert.Equal(OperationKind.GroupTransaction, attempt.Writes()[0].Kind);
            Answer(attempt, OperationStatus.NotFound, reason);
        }

        Assert.Equal(OperationKind.CommitStep, Next().Writes()[0].Kind);
    }

    [Fact]
    public void UnansweredTransaction_KeepsItsNumber_AlsoAtAGroupOfAnEarlierVersion()
    {
        ClerkOperation transaction = Begin();
        ClerkAttempt first = Next();
        _driver.Fail(first);
        _driver.Reply(Next(), OutcomeStatus.Invalid, error: ClusterFormats.Refusal(8, 7));
        Assert.Equal(first.Payload, Next().Payload);
        _driver.Pass(20_000);
        Assert.Equal((ClerkError.DeadlineExceeded, OperationOutcome.Unknown), (transaction.Error, transaction.Outcome));
    }

    // A late copy must be refused after its repetition: if the key is deleted in between, its comparison is true again.
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void WriteAfterATimeoutOfItsKey_HasAFloorThatRefusesTheLateCopy(bool wasDeclined, bool isTransaction)
    {
        ClerkOperation late = Begin();
        ClerkAttempt first = Next();
        _driver.Pass(300);

        // This write of the same shard outlives the transaction. After a decline, it also has the lower number.
        _driver.Put("d");
        if (wasDeclined) Answer(first, OperationStatus.NotFound, GroupTransaction.Locked);
        List<WriteOperation> sent = first.Writes();
        RefuseUntil(() => late.IsDone);
        Assert.Equal(OperationOutcome.Unknown, late.Outcome);
        long number = sent.Last(static write => write.Kind == OperationKind.GroupTransaction).Sequence;

        _ = isTransaction ? _driver.Submit(new ClerkOperation(Txn.Of(Do.Put("a", "1"), Do.Put("b", "2")))) : _driver.Put("a");
        _driver.Put("g");
        sent.Clear();
        RefuseUntil(() => sent.Exists(IsOfA));
        Assert.InRange(sent.Find(IsOfA).Floor, number, long.MaxValue);
        Assert.Equal(wasDeclined, sent.Find(static write => write.Key.Span[0] == 'g').Floor < number);

        bool IsOfA(WriteOperation write) => write.Key.Span[0] == 'a' && write.Sequence > number;

        // The first attempts end without a response, and all later ones are refused for now.
        void RefuseUntil(Func<bool> condition)
        {
            for (_driver.Step(); !condition(); _driver.Pass(1))
            {
                Assert.InRange(_driver.NowMs, 0, 15_000);
                if (_driver.Sent is not [var next, ..]) continue;
                _driver.Sent.RemoveAt(0);
                if (next.Kind == AttemptKind.Write) sent.AddRange(next.Writes());
                if (next.Target != "g1/n1") _driver.Reply(next, OutcomeStatus.NotLeader, "n1");
                else if (next.Kind != AttemptKind.Write) _driver.Ok(next);
                else if (_driver.NowMs < 1_000) _driver.Fail(next);
                else Answer(next, OperationStatus.Busy, 0);
                _driver.Step();
            }
        }
    }

    private ClerkOperation Begin(bool offers = true)
    {
        _driver.Put("a");
        Answer(Next(), OperationStatus.Ok, 1, offers);
        return _driver.Submit(new ClerkOperation(Txn.Of(Do.Put("a", "1"), Do.Put("b", "2"))));
    }

    private void Answer(ClerkAttempt attempt, OperationStatus status, long version, bool offers = true)
    {
        ResultBatchBuilder results = new();
        results.Begin(attempt.Writes().Count);
        attempt.Writes().ForEach(_ => results.Add(status, version));
        ClerkReply reply = new(OutcomeStatus.Ok, results.Build(), null, _driver.LogTimeMs) { HasOnePhase = offers };
        _driver.Core.OnReply(attempt, reply, _driver.NowMs);
    }

    private ClerkAttempt Next()
    {
        for (_driver.Step(); ; _driver.Pass(1))
        {
            Assert.InRange(_driver.NowMs, 0, 5_000);
            if (_driver.Sent is not [var next, ..]) continue;
            _driver.Sent.RemoveAt(0);
            if (next.Kind == AttemptKind.Write) return next;
            if (next.Target == "g1/n1") _driver.Ok(next);
            else _driver.Reply(next, OutcomeStatus.NotLeader, "n1");
        }
    }
}

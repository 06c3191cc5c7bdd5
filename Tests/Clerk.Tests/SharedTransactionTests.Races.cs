using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Clerk.Tests;

// Another client acts between the messages of a transaction.
public sealed partial class SharedTransactionTests
{
    private static readonly string Low = TagOf(1), Middle = TagOf(30), High = TagOf(60);
    private readonly CoreDriver _client = new CoreDriver().FindLeader(), _other = new CoreDriver(client: 8).FindLeader();
    private int _writesSent;

    [Theory]
    [InlineData("hot")]
    [InlineData("missing")]
    public void ARead_EndsWithoutLocks_WhenOneShardChangesAllTheTime(string key)
    {
        Run(_other, Txn.Of(Do.Put($"{High}quiet", "1")));
        Txn write = Txn.Of(Do.Increment($"{Low}hot"), Do.Put($"{Low}job", "1"), Do.Delete($"{Low}job"));
        ClerkOperation read = Race(Txn.Of(Do.Get(Low + key), Do.Get($"{High}quiet")), _ => write);
        Assert.Equal([key == "hot", true], read.ResultTransaction!.Steps.Select(static step => step.Found));
        Assert.Equal(0, _writesSent);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ARead_LocksItsKeys_WhenSeveralShardsChangeAllTheTime(bool holds)
    {
        TransactionStep[] reads = [Do.Get($"{Low}hot"), Do.Get($"{High}hot")];
        Txn write = Txn.Of(Do.Increment($"{Low}hot"), Do.Increment($"{High}hot"), Do.Increment($"{Middle}hot"));
        Run(_other, write);
        Txn transaction = holds ? Txn.Of(reads) : Txn.If(When.Missing($"{Middle}hot")).Else(reads);
        TxnResult result = Race(transaction, _ => write).ResultTransaction!;
        Assert.Equal((holds, result.Steps[0].Text), (result.Succeeded, result.Steps[1].Text));
        Assert.All(result.Steps, static step => Assert.True(step.Version > 0));
        Settle(_client, 1000);
        Settle(_other, 1000);
        Assert.Empty(_store.DescribeTransactions());
    }

    [Theory]
    [InlineData(OutcomeStatus.DiskFull)]
    [InlineData(OutcomeStatus.Invalid)]
    public void ARead_GoesOnWithoutLocks_WhenTheClusterRefusesItsWrites(OutcomeStatus refusal)
    {
        Txn write = Txn.Of(Do.Increment($"{Low}hot"), Do.Increment($"{High}hot"));
        ClerkOperation read = Race(Txn.Of(Do.Get($"{Low}hot"), Do.Get($"{High}hot")), turn => turn < 12 ? write : null, refusal);
        Assert.True(_writesSent > 0);
        Assert.Equal(read.ResultTransaction!.Steps[0].Text, read.ResultTransaction.Steps[1].Text);
    }

    [Fact]
    public void ARead_SeesNoMixedState_WhenAComparedValueChangesAndReturns()
    {
        // The mode is "on" only while the number is 1.
        (string mode, string number) = ($"{Low}mode", $"{High}number");
        Txn[] states = [Txn.Of(Do.Put(mode, "on"), Do.Put(number, "1")), Txn.Of(Do.Put(mode, "off"), Do.Put(number, "0"))];
        Txn transaction = Txn.If(When.Value(mode, "on")).Then(Do.Get(number)).Else(Do.Get(number));
        for (int pattern = 0; pattern < 64; pattern++)
        {
            TxnResult result = Race(transaction, turn => turn < 6 ? states[(pattern >> turn) & 1] : null).ResultTransaction!;
            Assert.Equal(result.Succeeded ? "1" : "0", result.Steps[0].Text);
        }
    }

    [Fact]
    public void ARead_Succeeds_WhenOnlyComparedValuesOrTheOtherListAreTooLarge()
    {
        string document = $"{Low}document", owner = $"{High}owner", text = new('x', 300_000);
        long version = Run(_client, Txn.Of(Do.Put(document, text), Do.Put(owner, "ann"))).Steps[0].Version;
        TransactionCompare[] compares = [When.Exists(document), When.Version(document, version), When.Value(document, text)];
        foreach (TransactionCompare compare in compares)
            Assert.Equal("ann", Run(_client, Txn.If(compare).Then(Do.Get(owner)).Else(Do.Get(document))).Steps[0].Text);
        Assert.Equal("ann", Run(_client, Txn.If(When.Missing(owner)).Then(Do.Get(document)).Else(Do.Get(owner))).Steps[0].Text);
        ClerkOperation tooLarge = Race(Txn.If(When.Exists(owner)).Then(Do.Get(document)), static _ => null);
        Assert.Equal((ClerkError.ResultTooLarge, OperationOutcome.DidNotHappen), (tooLarge.Error, tooLarge.Outcome));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void AnImpossibleOperation_IsNotReported_IfTheComparisonsNeverSelectIt(bool inSecondList, bool isValueHigher)
    {
        (string value, string kind) = isValueHigher ? ($"{High}value", $"{Low}kind") : ($"{Low}value", $"{High}kind");
        Txn[] states = [Txn.Of(Do.Put(kind, "number"), Do.Put(value, "1")), Txn.Of(Do.Put(kind, "text"), Do.Put(value, "abc"))];
        Txn transaction = inSecondList
            ? Txn.If(When.Value(kind, "text")).Else(Do.Increment(value))
            : Txn.If(When.Value(kind, "number")).Then(Do.Increment(value));
        for (int pattern = 0; pattern < 32; pattern++)
            Assert.Null(Race(transaction, turn => turn < 5 ? states[(pattern >> turn) & 1] : null).Error);
    }

    [Fact]
    public void AnImpossibleOperation_IsNotReported_IfTheLocksWereLostBeforeItsCheck()
    {
        (string value, string kind) = ($"{Low}value", $"{High}kind");
        Txn number = Txn.Of(Do.Put(kind, "number"), Do.Put(value, "1")), text = Txn.Of(Do.Put(kind, "text"), Do.Put(value, "abc"));
        Run(_other, text);
        ClerkOperation operation = _client.Submit(new ClerkOperation(Txn.If(When.Value(kind, "number")).Then(Do.Increment(value))));
        Answer(_client.Step(), _client.TakeSent(AttemptKind.Write));
        Run(_other, number);
        Answer(_client, _client.TakeSent(AttemptKind.Write));

        // The other client waits for the lock of the comparison, and aborts the transaction.
        ClerkOperation write = _other.Submit(new ClerkOperation(text));
        Settle(_other, 2000);
        Assert.NotNull(write.ResultTransaction);
        Settle(_client, 100);
        Assert.False(operation.ResultTransaction!.Succeeded);
    }

    [Fact]
    public void TheSecondList_Runs_WhileTheComparedKeyChangesAllTheTime()
    {
        Txn transaction = Txn.If(When.Value($"{High}hot", "0")).Else(Do.Put($"{Low}seen", "1"));
        Assert.False(Race(transaction, static _ => Txn.Of(Do.Increment($"{High}hot"))).ResultTransaction!.Succeeded);
    }

    [Fact]
    public void AWrittenKey_HasItsVersion_WhenAnotherClientFinishesTheCommit()
    {
        ClerkOperation operation = _client.Submit(new ClerkOperation(Txn.Of(Do.Put($"{Low}a", "1"), Do.Put($"{High}b", "1"))));
        _client.Step();
        for (int i = 0; i < 2; i++) Answer(_client, _client.TakeSent(AttemptKind.Write));
        ClerkOperation read = _other.Get($"{Low}a");
        Settle(_other, 1500);
        Run(_other, Txn.Of(Do.Put($"{Low}a", "2")));
        Settle(_client, 10);
        Assert.Equal((1L, 1L), (read.ResultVersion, operation.ResultTransaction!.Steps[0].Version));
    }

    [Fact]
    public void AWrittenKey_HasItsVersion_WhenAnotherOperationOfItsClerkWaitsForTheCommit()
    {
        CoreDriver driver = new CoreDriver(static options => options.Batching = false, client: 9).FindLeader();
        ClerkOperation operation = driver.Submit(new ClerkOperation(Txn.Of(Do.Put($"{Low}a", "1"), Do.Put($"{High}b", "1"))));
        driver.Step();
        for (int i = 0; i < 2; i++) Answer(driver, driver.TakeSent(AttemptKind.Write));
        ClerkAttempt commit = driver.TakeSent(AttemptKind.Write);
        driver.Get($"{Low}a");
        for (int i = 0; i < 1500; i++)
        {
            ClerkAttempt[] sent = [.. driver.Step().Pass(1).Sent];
            driver.Sent.Clear();
            foreach (ClerkAttempt attempt in sent)
                if (attempt.IsQuery || attempt.Writes()[0].Sequence != commit.Writes()[0].Sequence) Answer(driver, attempt);
        }

        Answer(driver, commit);
        Assert.Equal(1, operation.ResultTransaction!.Steps[0].Version);
    }

    private static string TagOf(int shard) => Enumerable.Range(0, 10_000).Select(static i => $"{{{i}}}")
        .First(tag => ShardFunction.Default.Of(CoreDriver.Bytes(tag).Span).Value == shard);

    /// <summary>Runs a transaction. Before each of its messages arrives, the other client runs one, as far as locks let it.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="between">The other client's transaction before the message with this number, or null.</param>
    /// <param name="refusal">The answer to all writes of the transaction; null: they are executed.</param>
    private ClerkOperation Race(Txn transaction, Func<int, Txn?> between, OutcomeStatus? refusal = null)
    {
        Settle(_client, 200);
        Settle(_other, 200);
        ClerkOperation operation = _client.Submit(new ClerkOperation(transaction));
        ClerkOperation? write = null;
        _client.Step();
        for (int turn = 0; !operation.IsDone; turn++)
        {
            Assert.True(turn < 60, "The transaction starves.");
            while (_client.Sent.Count == 0) _client.Pass(1);
            if (write?.IsDone != false && between(turn) is { } next) write = _other.Submit(new ClerkOperation(next));
            Settle(_other, 20);
            ClerkAttempt attempt = _client.Sent[0];
            _client.Sent.RemoveAt(0);
            if (attempt.Kind == AttemptKind.Write) _writesSent++;
            if (attempt.Kind == AttemptKind.Write && refusal is { } status) _client.Reply(attempt, status);
            else Answer(_client, attempt);
        }

        return operation;
    }
}

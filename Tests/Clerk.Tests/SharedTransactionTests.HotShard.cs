using Quorleans.KeyValue;
using Xunit;

namespace Quorleans.Clerk.Tests;

// A transaction names the shard that decides. Without that, the shard with the lowest number would be locked first.
public sealed partial class SharedTransactionTests
{
    private static ReadOnlyMemory<byte> Tail => CoreDriver.Bytes($"{Low}tail");
    private int _lastNumber = 100;

    [Fact]
    public void HotShard_IsNeverLocked_SoAppendsOverlap_AndTakeTheirNumbersAtTheDecision()
    {
        Run(_other, Txn.Of(Do.Put(Tail, CoreDriver.Bytes("100")), Do.Put($"{Middle}a", "1"), Do.Put($"{High}b", "1")));
        Settle(_client, 200);
        ClerkOperation slow = _client.Submit(new ClerkOperation(Move($"{Middle}a")));
        _client.Step();
        ClerkAttempt preparation = _client.TakeSent(AttemptKind.Write);
        ReadOnlyMemory<byte> prepared = Apply(preparation.Payload);

        // The response to the first preparation is late, so the second append passes.
        Assert.True(Run(_other, Move($"{High}b")).Succeeded);
        _client.Core.OnReply(preparation, new ClerkReply(Raft.Node.OutcomeStatus.Ok, prepared, null, _logTimeMs), _client.NowMs);
        Settle(_client, 200);

        Assert.True(slow.ResultTransaction!.Succeeded);
        Txn read = Txn.Of(Do.Get($"{Low}103"), Do.Get($"{Low}104"), Do.Get($"{Low}101"), Do.Get($"{Middle}a"), Do.Get($"{High}b"));
        Assert.Equal([$"{High}b", $"{Middle}a", null, null, null], Run(_other, read).Steps.Select(static step => step.Text));
    }

    [Fact]
    public void HotShard_ChangesNothing_IfAComparisonElsewhereIsFalse()
    {
        Run(_client, Txn.Of(Do.Put(Tail, CoreDriver.Bytes("100"))));

        TxnResult result = Run(_client, Move($"{High}gone"));

        Assert.Equal((false, "100"), (result.Succeeded, result.Steps[0].Text));
    }

    [Fact]
    public void HotShard_ComparesTheRenewedNumber()
    {
        Run(_client, Txn.Of(Do.Put(Tail, CoreDriver.Bytes("101")), Do.Put($"{High}a", "1")));

        // The first number is 101, which the tail would refuse.
        Assert.True(Run(_client, Move($"{High}a")).Succeeded);
    }

    private Txn Move(string entry)
    {
        return Number().DecidedIn(new HotShard(Tail, Number));

        Txn Number()
        {
            string number = FormattableString.Invariant($"{++_lastNumber}");
            return Txn.If(When.Value(Tail, CompareOperator.Less, CoreDriver.Bytes(number)), When.Exists(entry))
                .Then(Do.Delete(entry), Do.Put(Low + number, entry), Do.Put(Tail, CoreDriver.Bytes(number))).Else(Do.Get(Tail));
        }
    }
}

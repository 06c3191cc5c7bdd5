using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Short entries that make long values.
public sealed partial class EngineTests
{
    [Fact]
    public void Patches_CauseCheckpoints_AlthoughTheLogIsShort()
    {
        Start(nodes: 1, shards: 1);
        Run([new(Do.Put("long", _values["long"] = Filler.Text(1, 12_000)))]);
        Checkpoint();
        long before = Leader.Engine!.Counters.Checkpoints.Value;
        for (int i = 0; i < 40; i++) Patch("long");
        Assert.Equal(before, Leader.Engine.Counters.Checkpoints.Value);
        for (int i = 0; i < 20; i++) Patch("long");
        Settle();
        Assert.Equal(before + 1, Leader.Engine.Counters.Checkpoints.Value);
        Restart(Leader);
        ReadAll();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Loss_OfTheBaseOfLoggedPatches_LosesOnlyTheirKey(bool isTransaction)
    {
        StartFilled(nodes: 1);
        Write(100, 3);
        Checkpoint();
        SimulatedNode node = Leader;

        // The last patch succeeds only if each earlier one takes its revision again.
        for (int i = 0; i < 2; i++) Patch("k100", isTransaction ? "index" : null);
        Write(300, 1);
        Patch("k300");
        DamageValue(node, "k100");
        Restart(node);
        Assert.Contains("accept-loss g1", Try(new(Do.Get("k300"))).ErrorMessage, StringComparison.Ordinal);
        AcceptLoss();
        (_values["k100"], _values["k101"], _values["k102"]) = ("", "", "");
        Restart(node);
        AssertHealed();
        Assert.False(Try(new(Do.Get("k100"))).ResultFlag);
    }

    [Fact]
    public void Patch_OfABaseThatOneReplicaHasLost_IsAppliedAfterItsRepair()
    {
        StartFilled(nodes: 3);
        DamageValue(Follower, "k100");
        Patch("k100");
        _world.RunFor(Limit);
        AssertHealed();
    }

    private void Patch(string key, string? other = null)
    {
        (long version, string old) = (Try(new(Do.Get(key))).ResultVersion, _values[key]);
        TransactionStep step = new(OperationKind.Patch, Encoding.ASCII.GetBytes(key), TextPatches.Encode(old, _values[key] = old + "+"));
        ClerkOperation patch = other is null
            ? new(step with { Kind = OperationKind.CompareAndPatch, Number = version })
            : new(Txn.If(When.Version(key, CompareOperator.Equal, version)).Then(step, Do.Put(other, _values[other] = $"{version}")));
        Run([patch]);
        Assert.True(patch.ResultFlag);
    }
}

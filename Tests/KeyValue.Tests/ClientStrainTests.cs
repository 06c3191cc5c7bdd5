using Quorleans.KeyValue.Handoff;

namespace Quorleans.KeyValue.Tests;

/// <summary>The rule that tells whether a node's clients suffer from a move.</summary>
public sealed class ClientStrainTests
{
    private const int StepMs = 100, Spared = ClientStrain.SpareMs;

    private readonly ClientStrain _strain = new();
    private long _nowMs = 5000, _batches;
    private double _waitedMs;

    [Theory]
    [InlineData(0, 0, 0)] // no clients
    [InlineData(1, 4, 0)] // a rare request takes longer
    [InlineData(1, 20, Spared)] // much longer
    [InlineData(1000, 2.1, 0)] // busy clients hardly notice the copy
    [InlineData(1000, 2.3, Spared)]
    public void Clients_Suffer_IfTheyAreSlowerThanBefore_AndLoseEnoughTime(int batches, double eachMs, int spareMs)
    {
        Run(30, batches, eachMs: 2, isMoving: false);
        Assert.Equal(spareMs, Run(30, batches, eachMs, isMoving: true));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(100, Spared)]
    public void Copy_BeginsGently_OnlyBesideBusyClients(int batches, int spareMs) =>
        Assert.Equal(spareMs, Run(30, batches, eachMs: 2, isMoving: false));

    [Fact]
    public void BusyClients_ThatCameDuringTheMove_Suffer()
    {
        Run(30, batches: 0, eachMs: 0, isMoving: false);
        Assert.Equal(Spared, Run(300, batches: 100, eachMs: 1, isMoving: true));
    }

    [Fact]
    public void Suffering_DoesNotBecomeUsual_AndEndsAfterItsCause()
    {
        Run(30, batches: 100, eachMs: 2, isMoving: false);
        Assert.Equal(Spared, Run(3000, batches: 100, eachMs: 3, isMoving: true));
        Assert.Equal(Spared - (5 * StepMs), Run(5, batches: 100, eachMs: 2, isMoving: true));
        Assert.Equal(0, Run(20, batches: 100, eachMs: 2, isMoving: true));
    }

    [Fact]
    public void StallBeforeTheMove_DoesNotHideSuffering()
    {
        Run(30, batches: 100, eachMs: 2, isMoving: false);
        Run(1, batches: 100, eachMs: 500, isMoving: false);
        Assert.Equal(Spared, Run(30, batches: 100, eachMs: 3, isMoving: true));
    }

    [Fact]
    public void SlowLoadBeforeTheMove_IsForgotten_WhenClientsAreFasterDuringIt()
    {
        Run(30, batches: 100, eachMs: 100, isMoving: false);
        Run(30, batches: 100, eachMs: 2, isMoving: true);
        Assert.Equal(Spared, Run(1, batches: 100, eachMs: 3, isMoving: true));
    }

    private int Run(int steps, int batches, double eachMs, bool isMoving)
    {
        int spareMs = _strain.Sample(_nowMs, _batches, _waitedMs, isMoving);
        for (int i = 0; i < steps; i++)
            spareMs = _strain.Sample(_nowMs += StepMs, _batches += batches, _waitedMs += batches * eachMs, isMoving);
        return spareMs;
    }
}

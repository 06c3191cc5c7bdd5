using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests;

public sealed class CpuWaitsTests
{
    private readonly CpuWaits _waits = new();

    [Fact]
    public void RepeatedDelays_AreAShortage_UntilACalmPeriod()
    {
        Sleep(times: 200, lateMs: 50);
        Assert.Equal(50, _waits.Percent);
        Sleep(times: 401, lateMs: 0);
        Assert.Equal(0, _waits.Percent);
    }

    [Theory]
    [InlineData(1, 60_000)]
    [InlineData(1000, 16)]
    public void OnePause_OrACoarseTimer_IsNoShortage(int times, int lateMs)
    {
        Sleep(times, lateMs);
        Assert.Equal(0, _waits.Percent);
    }

    private void Sleep(int times, int lateMs)
    {
        for (int i = 0; i < times; i++) _waits.Add(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(50 + lateMs));
    }
}

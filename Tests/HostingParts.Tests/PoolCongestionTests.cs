using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class PoolCongestionTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Queue<IThreadPoolWorkItem> _probes = new();
    private readonly PoolCongestion _congestion;
    private long _completed;

    public PoolCongestionTests() => _congestion = new(_time, _probes.Enqueue, () => _completed);

    [Theory]
    [InlineData(150, 5_000, true)]
    [InlineData(50, 50_000, false)] // a busy pool that keeps up
    [InlineData(30_000, 20, false)] // a blocked pool, or a pause of the process
    public void Pool_IsCongested_IfAProbeWaitsLong_BehindManyItems(int milliseconds, int items, bool isCongested)
    {
        Assert.False(_congestion.IsPresent());
        Pass(milliseconds, items);
        Assert.Equal(isCongested, _congestion.IsPresent());
        Assert.Single(_probes);
    }

    [Fact]
    public void Congestion_EndsTwentySecondsAfterThePoolHasCaughtUp()
    {
        _congestion.IsPresent();
        Pass(60_000, 100_000);
        _probes.Dequeue().Execute();
        Pass(19_000, 0);
        Assert.True(_congestion.IsPresent());
        _probes.Dequeue().Execute();
        Pass(1_000, 0);
        Assert.False(_congestion.IsPresent());
    }

    private void Pass(int milliseconds, int items)
    {
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        _completed += items;
    }
}

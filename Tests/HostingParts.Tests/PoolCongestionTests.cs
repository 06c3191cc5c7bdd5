using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class PoolCongestionTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Queue<IThreadPoolWorkItem> _probes = new();
    private readonly PoolCongestion _congestion;
    private long _waiting = 1000, _completed;

    public PoolCongestionTests() => _congestion = new(_time, _probes.Enqueue, () => (_waiting, _completed));

    [Theory]
    [InlineData(100, 500, 1600)]
    [InlineData(5_000, 20_000, PoolCongestion.LongestExtensionMs)]
    [InlineData(30, 5_000, 0)] // The pool is busy, and keeps up.
    [InlineData(30_000, 20, 0)] // The pool is blocked, or the process was paused.
    public void Extension_FollowsTheWaitOfAProbe_AlsoBeforeThePoolReachesIt(int waitMs, int completed, long extensionMs)
    {
        Assert.Equal(0, _congestion.ReadExtensionMs());
        Pass(waitMs, completed);

        Assert.Equal(extensionMs, _congestion.ReadExtensionMs());
        Assert.Single(_probes);
    }

    [Fact]
    public void Extension_RunsOut_AndAShortQueueGetsNoProbe()
    {
        _congestion.ReadExtensionMs();
        Pass(1000, completed: 5000);
        _waiting = 3;
        _probes.Dequeue().Execute();

        Pass(6000, completed: 50_000);
        Assert.Equal(10_000, _congestion.ReadExtensionMs());
        Pass(10_000, completed: 50_000);
        Assert.Equal(0, _congestion.ReadExtensionMs());
        Assert.Empty(_probes);
    }

    private void Pass(int milliseconds, int completed)
    {
        _time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        _completed += completed;
    }
}

using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class LateTimersTests
{
    [Fact]
    public void Timer_FiresAfterItsTime_ByMoreThanTheErrorOfACoarseClock()
    {
        FakeTimeProvider clock = new();
        int fired = 0;
        using ITimer timer = new LateTimers(clock).CreateTimer(_ => fired++, null, TimeSpan.FromMilliseconds(20), Timeout.InfiniteTimeSpan);
        clock.Advance(TimeSpan.FromMilliseconds(30));
        Assert.Equal(0, fired);
        clock.Advance(TimeSpan.FromMilliseconds(10));
        Assert.Equal(1, fired);
    }
}

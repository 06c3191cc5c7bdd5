using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>The wait that the Clerk reports to load shedding.</summary>
public sealed class WaitingTests
{
    [Fact]
    public void Wait_CountsOnlyUntilTheLeadersLastResponse()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        driver.Put("a");
        driver.Step();
        ClerkAttempt first = driver.TakeSent(AttemptKind.Write);
        driver.Put("b");
        driver.Step();
        ClerkAttempt second = driver.TakeSent(AttemptKind.Write);
        driver.Pass(100);
        Assert.Equal(0, driver.Core.LongestWaitMs);

        driver.Ok(first);
        Assert.Equal(100, driver.Core.LongestWaitMs);
        driver.Pass(40);
        Assert.Equal(100, driver.Core.LongestWaitMs);

        driver.Ok(second);
        Assert.Equal(0, driver.Core.LongestWaitMs);
    }

    [Fact]
    public void Failover_IsNoWait()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        driver.Put("a");
        driver.Step();
        for (int step = 0; step < 50; step++)
        {
            driver.Pass(100);
            Assert.Equal(0, driver.Core.LongestWaitMs);
        }
    }
}

using Xunit;

namespace Quorleans.Clerk.Tests;

/// <summary>The deadlines of operations in a process whose thread pool is congested.</summary>
public sealed class CongestionTests
{
    [Theory]
    [InlineData("$grains/{cart}/1", 0, 10_000)]
    [InlineData("$grains/{cart}/1", 4_000, 14_000)]
    [InlineData("$grains/{cart}/1", 30_000, 30_000)]
    [InlineData("key", 30_000, 10_000)]
    public void OnlyStates_WaitLonger_AndAtMostThreeTimesAsLong(string key, int congestionMs, int timeoutMs)
    {
        CoreDriver driver = new();
        driver.Core.CongestionMs = congestionMs;
        ClerkOperation[] operations = [driver.Get(key), driver.Put(key)];
        driver.Core.CongestionMs = 0;

        driver.Step().Pass(timeoutMs - 1);
        Assert.Empty(driver.Ended);
        driver.Pass(1);

        Assert.All(operations, operation => Assert.Contains($"within {timeoutMs} ms", operation.ErrorMessage, StringComparison.Ordinal));
    }

    [Fact]
    public void Batch_IsSentAgain_OnlyAfterTheExtension()
    {
        CoreDriver driver = new CoreDriver().FindLeader();
        driver.Core.CongestionMs = 5_000;
        ClerkOperation put = driver.Put("key");
        driver.Step().TakeSent(AttemptKind.Write);

        driver.Pass(6_999);
        Assert.Equal(OperationState.InFlight, put.State);
        driver.Pass(1);

        Assert.Equal(OperationState.Queued, put.State);
    }
}

using Quorleans.Raft.Storage;
using Xunit;

namespace Quorleans.Raft.Tests;

public sealed class WakeSignalTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TwoThreadsTakeTurns_WithoutALostOrEarlyWakeUp(bool isNative)
    {
        Assert.SkipWhen(isNative && !OperatingSystem.IsLinux(), "Only Linux has these semaphores.");
        const int Rounds = 500;
        WakeSignal first = new(isNative), second = new(isNative);
        List<int> turns = [];
        Task Take(WakeSignal own, WakeSignal other, int number) => Task.Factory.StartNew(() =>
        {
            for (int i = 0; i < Rounds; i++)
            {
                own.Wait();
                turns.Add((2 * i) + number);
                if (i % 100 == 0) GC.Collect(0); // must not move the semaphore on which the other thread waits
                other.Post();
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        first.Post();
        await Task.WhenAll(Take(second, first, 1), Take(first, second, 0)).WaitAsync(TimeSpan.FromMinutes(5), TestContext.Current.CancellationToken);
        Assert.Equal(Enumerable.Range(0, 2 * Rounds), turns);
    }
}

using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Tests.Storage;

public sealed class WriteLimiterTests
{
    private const int MiB = 1 << 20;

    [Fact]
    public async Task Burst_Waits_AndIsBusyBeyondASixthOfTheHeap()
    {
        using WriteLimiter limiter = new(heapBytes: 96 * MiB);
        Task<IDisposable?>[] writes = [.. Enumerable.Range(0, 22).Select(_ => EnterAsync(limiter, MiB))];
        Assert.Equal(6, writes.Count(static write => write.IsCompleted));

        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => EnterAsync(limiter, MiB));
        Assert.Equal(ClerkError.Busy, refusal.Error);
        Assert.Equal(OperationOutcome.DidNotHappen, refusal.Outcome);
        Assert.Null(await EnterAsync(limiter, 1000));

        foreach (Task<IDisposable?> write in writes) (await write)!.Dispose();
        using IDisposable? largest = await EnterAsync(limiter, 64 * MiB);
        Assert.NotNull(largest);
    }

    private static Task<IDisposable?> EnterAsync(WriteLimiter limiter, int bytes) =>
        limiter.EnterAsync(new StateKey([.. "cart"u8], Identity: null), bytes, TestContext.Current.CancellationToken).AsTask();
}

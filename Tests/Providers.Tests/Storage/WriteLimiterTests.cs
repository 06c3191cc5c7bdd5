using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Tests.Storage;

public sealed class WriteLimiterTests
{
    private const int MiB = 1 << 20;
    private static readonly StateKey Key = new([.. "cart"u8], Identity: null);
    private readonly WriteLimiter _limiter = new(heapBytes: 96 * MiB);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 20)];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task SerializedStates_Wait_AndAreBusyBeyondASixthOfTheHeap()
    {
        Task<WriteTurn>[] writes = [.. Enumerable.Range(0, 22).Select(_ => EnterAsync(MiB))];
        Assert.Equal(6, writes.Count(static write => write.IsCompleted));

        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => EnterAsync(MiB));
        Assert.Equal(ClerkError.Busy, refusal.Error);
        Assert.Equal(OperationOutcome.DidNotHappen, refusal.Outcome);
        Assert.Equal(0, (await EnterAsync(1000)).Share);

        foreach (Task<WriteTurn> write in writes) (await write).Dispose();
        using WriteTurn largest = await EnterAsync(64 * MiB);
        Assert.Equal(6 * MiB, largest.Share);
    }

    [Theory, MemberData(nameof(Seeds))]
    public async Task Shares_NeverExceedTheLimit_AndEveryWaitEnds(int seed)
    {
        Random random = new(seed);
        List<(WriteTurn Turn, Task Wait, CancellationTokenSource Cancellation)> writes = [];
        for (int step = 0; step < 500; step++)
        {
            (WriteTurn turn, CancellationTokenSource cancellation) = (new(_limiter), new());
            if (random.Next(2) == 0) turn.TryGrow(random.Next(4 * MiB));
            writes.Add((turn, _limiter.WaitAsync(turn, Key, random.Next(8 * MiB), false, cancellation.Token).AsTask(), cancellation));
            Assert.InRange(writes.Sum(static write => write.Turn.Share), 0, 6 * MiB);
            while (writes.Count > 0 && random.Next(5) < 2) await EndAsync(random.Next(writes.Count), cancels: true);
        }

        while (writes.Count > 0) await EndAsync(0, cancels: false);
        using WriteTurn last = new(_limiter);
        Assert.True(last.TryGrow(6 * MiB));

        async Task EndAsync(int index, bool cancels)
        {
            (WriteTurn turn, Task wait, CancellationTokenSource cancellation) = writes[index];
            writes.RemoveAt(index);
            if (cancels) await cancellation.CancelAsync();
            await Task.WhenAny(wait).WaitAsync(Cancel);
            Assert.True(wait.IsCompletedSuccessfully || (cancels && wait.IsCanceled));
            turn.Dispose();
            cancellation.Dispose();
        }
    }

    private async Task<WriteTurn> EnterAsync(int bytes)
    {
        WriteTurn turn = new(_limiter);
        await turn.WaitToSendAsync(Key, bytes, Cancel);
        return turn;
    }
}

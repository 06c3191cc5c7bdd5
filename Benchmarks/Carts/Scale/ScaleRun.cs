namespace Quorleans.Benchmarks.Carts;

/// <summary>Runs one <see cref="ScaleLoad"/> in this process.</summary>
/// <param name="load">The load.</param>
/// <param name="calls">One call for each key.</param>
internal sealed class ScaleRun(ScaleLoad load, Func<Task>[] calls)
{
    private readonly Pace _pace = new();
    private readonly int[] _histogram = new int[Latencies.Buckets];
    private int _next = -1;

    /// <returns>The times from when calls were due to their responses. A call that has failed is in the last bucket.</returns>
    public async Task<Latencies> RunAsync()
    {
        if (load.PerSecond > 0) await OfferAsync();
        else await Task.WhenAll(Enumerable.Range(0, load.Callers).Select(_ => RepeatAsync()));
        return new Latencies(_pace.Now, _histogram, Compiled: 0);
    }

    private async Task RepeatAsync()
    {
        while (true)
        {
            int next = Interlocked.Increment(ref _next);
            bool isOver = load.Time == TimeSpan.Zero ? next >= calls.Length : _pace.Now >= load.Time.TotalSeconds;
            if (isOver) return;
            await CallAsync(next, due: _pace.Now);
        }
    }

    private async Task OfferAsync()
    {
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int unfinished = 1;
        await _pace.OfferAsync(load.PerSecond, load.Time.TotalSeconds, due => _ = BeginAsync(due), CancellationToken.None);
        End();
        await ended.Task;

        async Task BeginAsync(double due)
        {
            Interlocked.Increment(ref unfinished);
            await CallAsync(++_next, due);
            End();
        }

        void End()
        {
            if (Interlocked.Decrement(ref unfinished) == 0) ended.SetResult();
        }
    }

    private async Task CallAsync(int number, double due)
    {
        Task call = calls[number % calls.Length]();
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        int bucket = call.IsCompletedSuccessfully ? Latencies.BucketOf(TimeSpan.FromSeconds(_pace.Now - due)) : Latencies.Buckets - 1;
        Interlocked.Increment(ref _histogram[bucket]);
    }
}

namespace Quorleans.Clerk;

/// <summary>A watch of a Clerk whose connection opens later.</summary>
/// <param name="open">Ends with the Clerk that does the work.</param>
/// <param name="request">The keys, and where to begin.</param>
internal sealed class DeferredWatch(Func<CancellationToken, Task<IClerk>> open, WatchRequest request) : IWatch
{
    private IWatch? _watch;

    /// <inheritdoc/>
    public string? Continuation => _watch is null ? request.Continuation : _watch.Continuation;

    /// <inheritdoc/>
    public async IAsyncEnumerator<WatchEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        IClerk clerk = await open(cancellationToken).ConfigureAwait(false);
        IWatch watch = clerk.Watch(request);
        if (Interlocked.CompareExchange(ref _watch, watch, null) is not null) throw new InvalidOperationException("A watch can be enumerated once.");
        await foreach (WatchEvent next in watch.WithCancellation(cancellationToken).ConfigureAwait(false)) yield return next;
    }
}

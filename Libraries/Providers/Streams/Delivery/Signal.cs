namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Wakes one loop. A signal that is set while the loop works ends its next wait at once.</summary>
internal sealed class Signal(TimeProvider time)
{
    private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Wakes the loop.</summary>
    public void Set() => Volatile.Read(ref _next).TrySetResult();

    /// <summary>Waits for the signal, the timeout or the cancellation, and throws in no case.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        await _next.Task.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_next.Task.IsCompleted) Interlocked.Exchange(ref _next, new(TaskCreationOptions.RunContinuationsAsynchronously));
    }
}

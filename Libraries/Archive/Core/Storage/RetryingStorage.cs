namespace Quorleans.Archive;

/// <summary>Repeats the calls that fail: once without a pause, and then with back-off.</summary>
/// <param name="storage">The storage, whose errors are <see cref="ArchiveException"/>s.</param>
/// <param name="timeout">The time for which one call is repeated.</param>
/// <param name="time">The clock.</param>
internal sealed class RetryingStorage(IArchiveStorage storage, TimeSpan timeout, TimeProvider time) : IArchiveStorage
{
    /// <summary>The timeout until the first object is read. A wrong place or wrong credentials must show soon, and lose no work.</summary>
    public static readonly TimeSpan FirstTimeout = TimeSpan.FromSeconds(5);

    private const int FirstPauseMs = 50, LongestPauseMs = 10_000;
    private volatile bool _hasRead;
    private int _stalled;

    /// <summary>Receives a sentence when calls begin to fail for long.</summary>
    public Action<string>? Warn { get; set; }

    /// <inheritdoc/>
    public Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken) =>
        RepeatAsync(() => storage.CreateAsync(name, content, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public async Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken)
    {
        byte[]? bytes = await RepeatAsync(() => storage.ReadAsync(name, offset, length, cancellationToken), cancellationToken);
        _hasRead = true;
        return bytes;
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) =>
        RepeatAsync(() => storage.ListAsync(folder, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        RepeatAsync(() => storage.ListSizesAsync(folder, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) => RepeatAsync(
        async () =>
        {
            await storage.DeleteAsync(names, cancellationToken);
            return true;
        },
        cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => storage.Dispose();

    private async Task<T> RepeatAsync<T>(Func<Task<T>> call, CancellationToken cancellationToken)
    {
        (long start, bool isStalled) = (time.GetTimestamp(), false);
        try
        {
            for (int pauseMs = 0; ; pauseMs = Math.Clamp(2 * pauseMs, FirstPauseMs, LongestPauseMs))
            {
                try
                {
                    return await call();
                }
                catch (ArchiveException e) when (e.Kind != ArchiveError.Denied)
                {
                    TimeSpan lasted = time.GetElapsedTime(start);
                    bool isEarly = lasted < FirstTimeout;
                    if (!(lasted < timeout ? isEarly || _hasRead : isEarly && pauseMs == 0)) throw;
                    if (!isEarly && !isStalled && Interlocked.Increment(ref _stalled) == 1)
                        Warn?.Invoke($"{e.Message} The command keeps its progress, and retries for {(int)timeout.TotalMinutes} minutes.");
                    isStalled = !isEarly;
                }

                await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), time, cancellationToken);
            }
        }
        finally
        {
            if (isStalled) Interlocked.Decrement(ref _stalled);
        }
    }
}

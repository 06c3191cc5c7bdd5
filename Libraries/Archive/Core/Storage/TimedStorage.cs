namespace Quorleans.Archive;

/// <summary>Gives each call of a storage a time limit, and turns its errors into <see cref="ArchiveException"/>s.</summary>
/// <param name="open">Creates the storage. A cloud's client may fail or block for its credentials, so the first call does that.</param>
/// <param name="location">Names the archive in messages.</param>
/// <param name="time">The clock.</param>
internal sealed class TimedStorage(Func<IArchiveStorage> open, string location, TimeProvider time) : IArchiveStorage
{
    private const int LeastBytesPerSecond = 100_000, MostErrorLength = 300;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20), PatienceOfLists = TimeSpan.FromMinutes(2);
    private readonly Lazy<IArchiveStorage> _storage = new(open, LazyThreadSafetyMode.PublicationOnly);
    private long _requests, _writtenBytes;

    /// <summary>The number of calls so far.</summary>
    public long Requests => Volatile.Read(ref _requests);

    /// <summary>The bytes of the objects that were created.</summary>
    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    /// <inheritdoc/>
    public async Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        bool isCreated = await CallAsync(
            $"write {name}", LimitOf(content.Length), (storage, limit) => storage.CreateAsync(name, content, limit), cancellationToken);
        if (isCreated) Interlocked.Add(ref _writtenBytes, content.Length);
        return isCreated;
    }

    /// <inheritdoc/>
    public Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken) =>
        CallAsync($"read {name}", LimitOf(length), (storage, limit) => storage.ReadAsync(name, offset, length, limit), cancellationToken);

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) =>
        CallAsync($"list {folder}", PatienceOfLists, (storage, limit) => storage.ListAsync(folder, limit), cancellationToken);

    /// <inheritdoc/>
    public Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        CallAsync($"list {folder}", PatienceOfLists, (storage, limit) => storage.ListSizesAsync(folder, limit), cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) => CallAsync(
        $"delete {names[0]}", PatienceOfLists,
        async (storage, limit) =>
        {
            await storage.DeleteAsync(names, limit);
            return true;
        },
        cancellationToken);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_storage.IsValueCreated) _storage.Value.Dispose();
    }

    private static TimeSpan LimitOf(int bytes) => Patience + TimeSpan.FromSeconds(bytes / LeastBytesPerSecond);

    private async Task<T> CallAsync<T>(
        string action, TimeSpan patience, Func<IArchiveStorage, CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _requests);
        using CancellationTokenSource timeout = new(patience, time);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            return await call(_storage.Value, limit.Token).WaitAsync(limit.Token);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            string reason = timeout.IsCancellationRequested
                ? $"no answer within {(long)patience.TotalSeconds} s"
                : (e is AggregateException { InnerException: { } first } ? first : e).Message.Split('\r', '\n')[0].TrimEnd('.');
            ArchiveError kind = e is UnauthorizedAccessException or ArgumentException ? ArchiveError.Denied : ArchiveError.Unavailable;
            throw new ArchiveException(kind, $"Cannot {action} in {location}: {reason[..Math.Min(reason.Length, MostErrorLength)]}.", e);
        }
    }
}

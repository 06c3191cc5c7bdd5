namespace Quorleans.Archive.Tests;

/// <summary>The ways in which a storage fails.</summary>
internal enum Trouble { None, Away, Silent, Broken, NoWrites, NoReads, NoLists, NoDeletions }

/// <summary>One process's connection to the objects of a <see cref="World"/>.</summary>
/// <param name="world">Has the objects and their quota.</param>
/// <param name="clock">The process's clock.</param>
/// <param name="trouble">Returns the current trouble.</param>
internal sealed class Bucket(World world, TimeProvider clock, Func<Trouble> trouble) : IArchiveStorage
{
    /// <summary>The longest delay of a request, and of a response.</summary>
    public int DelayMs { get; init; }

    public async Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        if (world.Link is { } link) await link.SendAsync(name, content.Length, clock);
        return await CallAsync(
            Trouble.NoWrites,
            () => world.Quota is { } quota && !world.Objects.ContainsKey(name) && world.Size + content.Length > quota
                ? throw new IOException("QuotaExceeded")
                : world.Objects.TryAdd(name, content));
    }

    public Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken) => CallAsync(
        Trouble.NoReads,
        () => world.Objects.TryGetValue(name, out byte[]? bytes)
            ? bytes[(int)Math.Min(offset, bytes.Length)..(int)Math.Min(offset + length, bytes.Length)]
            : null);

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) => CallAsync<IReadOnlyList<string>>(
        Trouble.NoLists, () => [.. world.Objects.Keys.Where(name => name.StartsWith(folder, StringComparison.Ordinal))]);

    public Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        CallAsync<IReadOnlyDictionary<string, long?>>(
            Trouble.NoLists,
            () => world.Objects.Where(pair => pair.Key.StartsWith(folder, StringComparison.Ordinal))
                .ToDictionary(static pair => pair.Key, static pair => (long?)pair.Value.Length));

    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) =>
        CallAsync(Trouble.NoDeletions, () => names.Count(world.Objects.Remove));

    public void Dispose()
    {
    }

    private async Task<T> CallAsync<T>(Trouble denial, Func<T> call)
    {
        await TravelAsync();
        Trouble now = trouble();
        if (now == Trouble.Silent) await new TaskCompletionSource().Task;
        if (now == Trouble.Away) throw new IOException("SlowDown");
        T result = now == denial ? throw new IOException("AccessDenied") : call();
        await TravelAsync();
        return now == Trouble.Broken && world.Random.Next(8) == 0 ? throw new IOException("The response ended prematurely") : result;
    }

    // A timer that is minutes late would look like a timeout.
    private Task TravelAsync() => DelayMs == 0 || world.IsResting
        ? Task.CompletedTask
        : Task.Delay(TimeSpan.FromMilliseconds(world.Random.Next(DelayMs)), clock);
}

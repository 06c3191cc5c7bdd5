using Quorleans.Archive;

namespace Quorleans.Simulation;

/// <summary>One client's view of an archive in memory. Its calls take time, pause for long, and lose their responses.</summary>
/// <param name="objects">The objects, which all clients share.</param>
/// <param name="random">Chooses the faults; null for a storage that answers at once.</param>
/// <param name="pause">Waits for some microseconds.</param>
internal sealed class SimulatedStorage(SortedDictionary<string, byte[]> objects, SimulationRandom? random, Func<long, Task> pause)
    : IArchiveStorage
{
    /// <summary>Whether faults have stopped.</summary>
    public bool IsCalm { get; set; }

    public Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken) =>
        CallAsync(() => objects.TryAdd(name, content), mayFail: true);

    public Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken) =>
        CallAsync(() => objects.GetValueOrDefault(name)?.Skip((int)offset).Take(length).ToArray(), mayFail: false);

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) => CallAsync<IReadOnlyList<string>>(
        () => [.. objects.Keys.Where(name => name.StartsWith(folder, StringComparison.Ordinal))], mayFail: false);

    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) =>
        CallAsync(() => names.Count(objects.Remove), mayFail: true);

    public void Dispose()
    {
    }

    private async Task<T> CallAsync<T>(Func<T> call, bool mayFail)
    {
        if (random is null) return call();
        mayFail &= !IsCalm;
        await pause(mayFail && random.OneIn(12) ? random.Between(300_000, 2_000_000) : random.Between(100, 2_000)).ConfigureAwait(false);
        T result = call();
        await pause(random.Between(100, 2_000)).ConfigureAwait(false);
        return mayFail && random.OneIn(20) ? throw new ArchiveException(ArchiveError.Unavailable, "The response is lost.") : result;
    }
}

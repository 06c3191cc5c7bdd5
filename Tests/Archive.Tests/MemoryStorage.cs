using System.Collections.Concurrent;

namespace Quorleans.Archive.Tests;

/// <summary>An archive in memory, which counts its requests as S3 would.</summary>
internal sealed class MemoryStorage : IArchiveStorage
{
    private const int NamesOfAPage = 1_000;

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    public long Requests { get; set; }

    /// <summary>Whether it ignores the condition of a creation.</summary>
    public bool Overwrites { get; init; }

    public Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        if (Overwrites) Objects.TryRemove(name, out _);
        return Count(Objects.TryAdd(name, content));
    }

    public Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken) => Count(
        Objects.TryGetValue(name, out byte[]? bytes)
            ? bytes[(int)Math.Min(offset, bytes.Length)..(int)Math.Min(offset + length, bytes.Length)]
            : null);

    public Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken)
    {
        string[] names = [.. Objects.Keys.Where(name => name.StartsWith(folder, StringComparison.Ordinal))];
        Requests += names.Length / NamesOfAPage;
        return Count<IReadOnlyList<string>>(names);
    }

    public async Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        (await ListAsync(folder, cancellationToken)).ToDictionary(static name => name, name => Objects.GetValueOrDefault(name)?.LongLength);

    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) =>
        Count(names.Count(name => Objects.TryRemove(name, out _)));

    public void Dispose()
    {
    }

    private Task<T> Count<T>(T result)
    {
        Requests++;
        return Task.FromResult(result);
    }
}

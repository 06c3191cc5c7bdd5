using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Reads and writes whole objects and their blocks. It caches headers and small objects, which never change. Thread-safe.
/// </summary>
/// <param name="storage">The storage.</param>
/// <param name="keys">The archive's keys.</param>
internal sealed class ArchiveObjects(IArchiveStorage storage, ArchiveKeys keys)
{
    /// <summary>The number of reads that are under way at once, because each may take long in a cloud.</summary>
    public const int ReadsAtOnce = 16;

    /// <summary>The <see cref="ObjectBytes"/> of a node with enough memory.</summary>
    public const int MostObjectBytes = 16 << 20;

    /// <summary>The size up to which an object is read whole, and a segment is worth packing.</summary>
    public const int SmallBytes = 512 << 10;

    private const int FirstReadBytes = 8 << 10, MostReadBytes = 2 << 20;
    private readonly ConcurrentDictionary<string, StoredObject> _headers = new();
    private readonly ConcurrentDictionary<string, byte[]> _contents = new();
    private long _cachedBytes;

    public IArchiveStorage Storage => storage;

    public ArchiveKeys Keys => keys;

    /// <summary>The clock of its readers; null if they have none.</summary>
    public TimeProvider? Time { get; init; }

    /// <summary>The object that the storage has overwritten in the last probe of <see cref="LogWriter"/>, if any.</summary>
    public (string Name, byte[] Bytes)? Overwritten { get; set; }

    /// <summary>
    /// The size at which a new object is full. Only a single large batch exceeds it. Cache, packs and bases together take up to six times
    /// this much memory.
    /// </summary>
    public int ObjectBytes { get; init; } = MostObjectBytes;

    // The segments of one pack stay cached while those of the next one arrive.
    private int CacheBytes => 2 * ObjectBytes;

    /// <summary>Starts some tasks ahead, and returns their results in order. It cancels those that the caller leaves.</summary>
    public static async IAsyncEnumerable<TResult> ReadAhead<T, TResult>(
        IEnumerable<T> items, Func<T, CancellationToken, Task<TResult>> read, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using CancellationTokenSource wanted = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Queue<Task<TResult>> open = new();
        try
        {
            foreach (T item in items)
            {
                open.Enqueue(read(item, wanted.Token));
                if (open.Count == ReadsAtOnce) yield return await open.Dequeue();
            }

            while (open.TryDequeue(out Task<TResult>? next)) yield return await next;
        }
        finally
        {
            wanted.Cancel();
            await Task.WhenAll(open).IgnoreError();
        }
    }

    /// <summary>Stores an object. After an error, call it again with the same bytes.</summary>
    /// <returns>False if another writer has taken the name.</returns>
    public async Task<bool> CreateAsync(string name, byte[] bytes, CancellationToken cancellationToken)
    {
        // The response to an earlier attempt may have been lost, also inside of the cloud's client.
        return await storage.CreateAsync(name, bytes, cancellationToken)
            || (await storage.ReadAsync(name, 0, bytes.Length, cancellationToken) is { } found && found.SequenceEqual(bytes));
    }

    /// <summary>Keeps an object in memory, if there is room.</summary>
    public void Remember(string name, byte[] bytes)
    {
        if (Volatile.Read(ref _cachedBytes) + bytes.Length <= CacheBytes && _contents.TryAdd(name, bytes))
            Interlocked.Add(ref _cachedBytes, bytes.Length);
    }

    /// <summary>Drops what is cached of some objects.</summary>
    public void Forget(Func<string, bool> isUnwanted)
    {
        foreach (string name in _headers.Keys.Where(isUnwanted)) _headers.TryRemove(name, out _);
        ForgetBlocks(isUnwanted);
    }

    /// <summary>Keeps only the headers of some objects.</summary>
    public void ForgetBlocks(Func<string, bool> isUnwanted)
    {
        foreach (string name in _contents.Keys.Where(isUnwanted))
            if (_contents.TryRemove(name, out byte[]? bytes)) Interlocked.Add(ref _cachedBytes, -bytes.Length);
    }

    /// <summary>Reads an object's header.</summary>
    /// <exception cref="ArchiveException">The object is missing, damaged or unreadable.</exception>
    public async Task<StoredObject> OpenAsync(string name, CancellationToken cancellationToken)
    {
        if (_headers.TryGetValue(name, out StoredObject? known)) return known;
        byte[] start = _contents.GetValueOrDefault(name) ?? await FetchAsync(name, 0, FirstReadBytes, cancellationToken);
        ObjectSeal seal = new(name, start, keys);
        int length = ObjectSeal.PrefixBytes + seal.HeaderBytes;
        if (start.Length < length) start = await FetchAsync(name, 0, length, cancellationToken);
        StoredObject opened = new(seal, seal.ReadHeader(start));
        if (start.Length == opened.Length && opened.Header.Blocks.Length > 0) Remember(name, start);
        return _headers[name] = opened;
    }

    /// <summary>Reads the headers of some objects, in order.</summary>
    public IAsyncEnumerable<StoredObject> OpenAsync(IEnumerable<string> names, CancellationToken cancellationToken) =>
        ReadAhead(names, OpenAsync, cancellationToken);

    /// <summary>Reads and checks blocks of some objects, in order.</summary>
    /// <param name="objects">The objects.</param>
    /// <param name="select">Returns the positions of an object's wanted blocks, in order.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async IAsyncEnumerable<byte[]> ReadBlocksAsync(
        IEnumerable<StoredObject> objects, Func<BlockInfo[], IEnumerable<int>> select,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IEnumerable<Read> reads = objects.SelectMany(stored => Combine(stored, select(stored.Header.Blocks)));
        await foreach ((Read read, ReadOnlyMemory<byte> bytes) in ReadAhead(reads, FetchAsync, cancellationToken))
        {
            long[] offsets = read.Object.Offsets;
            for (int i = read.First; i < read.End; i++)
                yield return read.Object.Seal.Open(i, bytes.Span[(int)(offsets[i] - read.Offset)..(int)(offsets[i + 1] - read.Offset)]);
        }
    }

    /// <summary>Reads the changes of a shard's range from some objects, in order.</summary>
    public async IAsyncEnumerable<Change> ReadChangesAsync(
        IEnumerable<StoredObject> objects, int shard, KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (byte[] block in ReadBlocksAsync(objects, blocks => BlockInfo.Find(blocks, shard, range), cancellationToken))
        {
            foreach (Change change in Change.ReadAll(block))
                if (change.Shard == shard && range.Contains(change.Key.Span)) yield return change;
        }
    }

    /// <summary>Reads the cuts of some objects, in order.</summary>
    public IAsyncEnumerable<Cut> ReadCutsAsync(IEnumerable<StoredObject> objects, CancellationToken cancellationToken) =>
        ReadBlocksAsync(objects, static blocks => BlockInfo.Find(blocks, BlockInfo.OfCuts, KeyRange.All), cancellationToken)
            .SelectMany(static block => JsonSerializer.Deserialize<Cut[]>(block, OwnJson.Web)!);

    // Neighbouring blocks share a request.
    private static IEnumerable<Read> Combine(StoredObject stored, IEnumerable<int> blocks)
    {
        Read? open = null;
        foreach (int block in blocks)
        {
            bool continues = open is { Length: < MostReadBytes } && open.End == block;
            if (open is not null && !continues) yield return open;
            open = new Read(stored, continues ? open!.First : block, block + 1);
        }

        if (open is not null) yield return open;
    }

    private async Task<(Read Read, ReadOnlyMemory<byte> Bytes)> FetchAsync(Read read, CancellationToken cancellationToken)
    {
        (string name, long length) = (read.Object.Name, read.Object.Length);
        // A restore reads an object once for each shard.
        if (!_contents.TryGetValue(name, out byte[]? whole) && length <= SmallBytes
            && Volatile.Read(ref _cachedBytes) + length <= CacheBytes)
        {
            whole = await FetchAsync(name, 0, (int)length, cancellationToken);
            if (whole.Length != length) throw ArchiveException.Damaged(name);
            Remember(name, whole);
        }

        if (whole is not null) return (read, whole.AsMemory((int)read.Offset, read.Length));
        byte[] bytes = await FetchAsync(name, read.Offset, read.Length, cancellationToken);
        return bytes.Length == read.Length ? (read, bytes) : throw ArchiveException.Damaged(name);
    }

    private async Task<byte[]> FetchAsync(string name, long offset, int length, CancellationToken cancellationToken) =>
        await storage.ReadAsync(name, offset, length, cancellationToken) ?? throw ArchiveException.Missing(name);

    private sealed record Read(StoredObject Object, int First, int End)
    {
        public long Offset => Object.Offsets[First];

        public int Length => (int)(Object.Offsets[End] - Offset);
    }
}

using System.Collections.Immutable;
using System.Text;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>A plain model of a store, which writes an archive with the product's parts and remembers its keys at each cut.</summary>
internal sealed class ModelStore(IArchiveStorage storage, string? key = null, int seed = 1) : IWriterRegistry
{
    /// <summary>The first time: 2026-01-01.</summary>
    public const long StartMs = 1_767_225_600_000;

    private static readonly ShardFunction Shards = ShardFunction.HashTag(4);
    private static readonly KeyRules Rules = new(static name => !name.StartsWith("omitted"u8), static _ => 0);
    private readonly Random _random = new(seed);
    private readonly long[] _revisions = new long[Shards.ShardCount];
    private ImmutableSortedDictionary<string, Item> _items = ImmutableSortedDictionary.Create<string, Item>(StringComparer.Ordinal);
    private ChangeCollector _collector = null!;

    public ArchiveObjects Objects { get; set; } = new(storage, new ArchiveKeys(key));

    public LogWriter Log { get; private set; } = null!;

    public long NowMs { get; set; } = StartMs;

    /// <summary>The keys at each cut, by its time.</summary>
    public SortedDictionary<long, ImmutableSortedDictionary<string, Item>> Cuts { get; } = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Restores a time with a reader that has cached nothing.</summary>
    public static async Task<List<KeyValuePair<string, Item>>> RestoreAsync(
        IArchiveStorage storage, long? timeMs, string? key = null, long replayBytes = 1 << 20)
    {
        ArchiveReader reader = new(new ArchiveObjects(storage, new ArchiveKeys(key)), await ArchiveListing.ReadAsync(storage, Cancel))
        {
            ReplayBytes = replayBytes,
        };
        return await ReadAsync(await reader.FindAsync(timeMs, Cancel));
    }

    public static async Task<List<KeyValuePair<string, Item>>> ReadAsync(RestorePoint point) =>
        await point.ReadAsync(KeyRange.All, Cancel)
            .Select(static one => KeyValuePair.Create(Text(one.Key), new Item(Text(one.Value), one.Revision, one.EndMs)))
            .OrderBy(static pair => pair.Key, StringComparer.Ordinal).ToListAsync(Cancel);

    /// <summary>Takes the archive over.</summary>
    /// <param name="hasGap">Whether a new run begins.</param>
    public async Task TakeOverAsync(bool hasGap = false)
    {
        Log = (await LogWriter.TryTakeOverAsync(Objects, this, Guid.Empty, Guid.NewGuid(), Cancel))!;
        bool isNew = hasGap || Log.Last.Header.Run == Guid.Empty;
        _collector = new(isNew ? new ObjectHeader { Run = Guid.NewGuid(), To = [.. _revisions] } : Log.Last.Header, "n1", Rules, NowMs);
    }

    /// <summary>Makes random changes.</summary>
    public void Change(int count, int keys = 30, int valueBytes = 8)
    {
        for (int i = 0; i < count; i++)
        {
            string name = FormattableString.Invariant($"{(_random.Next(10) == 0 ? "omitted" : "secret")}/{_random.Next(keys)}");
            (Item? old, string text) = (_items.GetValueOrDefault(name), _random.GetHexString(_random.Next(valueBytes)));
            ChangeKind kind = old is null ? ChangeKind.Put : (ChangeKind)_random.Next(1, 4);
            (int shard, long lifetimeMs) = (ShardOf(name), kind == ChangeKind.Put && _random.Next(4) == 0 ? _random.Next(1, 99_999) : 0);
            long revision = ++_revisions[shard];
            _items = kind == ChangeKind.Delete ? _items.Remove(name) : _items.SetItem(name, kind == ChangeKind.Append
                ? old! with { Value = old.Value + text, Version = revision }
                : new Item(text, revision, lifetimeMs == 0 ? 0 : NowMs + lifetimeMs));

            ChangesAnswerBuilder answer = new();
            answer.Begin();
            answer.BeginPart(new ShardId(shard));
            answer.Add(kind, revision, Encoding.ASCII.GetBytes(name), Encoding.ASCII.GetBytes(text), lifetimeMs);
            answer.EndPart(ChangesStatus.Ok, revision);
            _collector.Take(new("n1", [shard], []), answer.ToArray(), NowMs, NowMs);
        }
    }

    /// <summary>Lets time pass, and stores a cut.</summary>
    /// <param name="afterMs">The time.</param>
    /// <param name="laterChanges">The number of changes after the cut that its segment has, too.</param>
    public async Task CutAsync(long afterMs = 1_000, int laterChanges = 0)
    {
        NowMs += afterMs;
        _collector.Add(new Cut([.. _revisions], []), NowMs, NowMs, NowMs);
        Cuts[NowMs] = _items.RemoveRange(_items.Keys.Where(static name => name.StartsWith("omitted", StringComparison.Ordinal)));
        Change(laterChanges);
        Assert.Equal(1, await Log.AppendAsync([_collector.TrySeal()!], Cancel));
    }

    /// <summary>Writes a base while the keys change, and its first cut.</summary>
    public async Task WriteBaseAsync(int changes = 3)
    {
        long[] from = [.. _revisions];
        BaseWriter writer = new(Objects, Log.Last.Number + 1, Shards, KeyValueLimits.Default, Rules);
        for (int shard = 0; shard < from.Length; shard++)
        {
            Change(changes);
            foreach ((string name, Item item) in _items.Where(pair => ShardOf(pair.Key) == shard))
                writer.Add(new(
                    shard, ChangeKind.Put, item.Version, Encoding.ASCII.GetBytes(name), Encoding.ASCII.GetBytes(item.Value), item.EndMs));
            if (shard % 2 == 1) await writer.FlushAsync(Cancel);
        }

        await CutAsync();
        await writer.CompleteAsync(from, Log.Last.Header, Cancel);
    }

    /// <summary>Runs one round of the upkeep, as a node does.</summary>
    /// <returns>Whether it has written a base.</returns>
    public async Task<bool> KeepAsync(TimeSpan? retention = null, bool clocksAgree = true)
    {
        Upkeep upkeep = new(Objects, retention ?? TimeSpan.FromDays(7));
        ArchiveListing listing = await ArchiveListing.ReadAsync(storage, Cancel);
        StoredObject? basis = (await upkeep.ReadBackAsync(listing, Log.Last, Cancel)).Base;
        await upkeep.DeleteAsync(listing, clocksAgree ? NowMs : null, Cancel);
        bool isDue = basis is null || await upkeep.IsOutdatedAsync(listing, basis, NowMs, Cancel);
        if (isDue) await WriteBaseAsync();
        await upkeep.PackAsync(listing, static () => true, Cancel);
        return isDue;
    }

    Task<bool> IWriterRegistry.CheckAsync(long number, ObjectHeader? newest, CancellationToken cancellationToken) => Task.FromResult(true);

    Task IWriterRegistry.ReserveAsync(Guid writer, long number, CancellationToken cancellationToken) => Task.CompletedTask;

    private static int ShardOf(string name) => Shards.Of(Encoding.ASCII.GetBytes(name)).Value;

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.ASCII.GetString(bytes.Span);

    internal sealed record Item(string Value, long Version, long EndMs);
}

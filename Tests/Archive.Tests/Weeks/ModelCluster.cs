using System.Text;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.Archive.Tests;

/// <summary>A cluster with one group: the product's store without Raft. It outlives its processes.</summary>
internal sealed class ModelCluster
{
    private WatchDesk _window = null!;
    private long _index, _logMs;

    public ModelCluster(Guid id, int version = ClusterFormats.Newest, int shards = 2)
    {
        (Id, Shards) = (id, ShardFunction.HashTag(shards));
        Store = new(Shards, KeyValueLimits.Default) { ClusterVersion = version, Changed = changes => _window.Take(changes) };
        Install(Snapshot());
    }

    public Guid Id { get; }

    public ShardFunction Shards { get; }

    public KeyValueStateMachine Store { get; }

    public IClerk Clerk { get; } = new FakeClerk();

    /// <summary>The running nodes. The first one leads, while they are a majority.</summary>
    public List<string> Running { get; set; } = ["n1"];

    public int Voters { get; set; } = 1;

    public bool HasMajority => 2 * Running.Count > Voters;

    public bool MayHaveTails => Store.ClusterVersion >= ClusterFormats.Tails;

    public long MostTailBytes { get; set; } = long.MaxValue;

    /// <summary>Whether it logs no stamps, as if none had all shards. Only a writer then takes cuts.</summary>
    public bool HasSeveralGroups { get; set; }

    public long SpoolBytes { get; set; } = 32 << 10;

    /// <summary>That of the last process that has started.</summary>
    public TailThrottle? Throttle { get; set; }

    public long TailBytes => Store.DescribeTails().Sum(static tail => tail.Bytes);

    /// <summary>That of the leader's process; null while it runs without the setting.</summary>
    public Stamper? Stamper { get; set; }

    /// <summary>The number of entries so far.</summary>
    public long Entries => _index;

    /// <summary>Changes each answer on its way to the writer.</summary>
    public Action<byte[]>? Tamper { get; set; }

    /// <summary>The number of the next captures that fail.</summary>
    public int LostCaptures { get; set; }

    public string Content => Describe(ReadItems().Where(static item => ArchivedKeys.Includes(item.Key.Span)));

    /// <summary>All keys with their values and versions.</summary>
    public static string Describe(IEnumerable<Change> items) => string.Join(' ', items
        .Select(static item => $"{Encoding.ASCII.GetString(item.Key.Span)}={Encoding.ASCII.GetString(item.Value.Span)}@{item.Revision}")
        .Order(StringComparer.Ordinal));

    public byte[] Snapshot()
    {
        using ISnapshotView view = Store.Capture();
        using MemoryStream bytes = new();
        view.WriteTo(bytes, default);
        return bytes.ToArray();
    }

    /// <summary>Goes on from a snapshot, without the recent changes in memory.</summary>
    public void Install(byte[] snapshot)
    {
        Store.Install(Store.Load(new MemoryStream(snapshot), default));
        _window = new(Shards.ShardCount, 1 << 20);
        _window.SetLeader(Store.Self, leads: true, "n1");
    }

    public void Load(List<Change> items, long[]? revisions = null)
    {
        long leap = items.Select(static item => item.Revision).DefaultIfEmpty().Max() + 10_000;
        for (int i = 0; i < Shards.ShardCount; i++) Store.State.Shards[i] = new Shard(new ShardId(i), revisions?[i] ?? leap);
        foreach (Change item in items) Store.State.Shards[item.Shard].Items.TryImport(item.Key.Span, item.Value.ToArray(), item.Revision);
    }

    public void Write(string name, OperationKind kind, string value, long number = 0) =>
        Write(Encoding.ASCII.GetBytes(name), kind, kind == OperationKind.Delete ? [] : Encoding.ASCII.GetBytes(value), number);

    /// <summary>Puts a value, unless the throttle refuses it.</summary>
    public bool TryPut(string name, string value)
    {
        byte[] batch = Encode(Encoding.ASCII.GetBytes(name), OperationKind.Put, Encoding.ASCII.GetBytes(value), 0);
        if (Throttle!.Admit(GroupNames.Of(Store.Self.Gid), batch) > 0) return false;
        Write(name, OperationKind.Put, value);
        return true;
    }

    /// <summary>Sets a key to the value of a source, which loses its first bytes and gets as many new ones.</summary>
    public void Patch(string name, string source, string added)
    {
        (byte[] key, byte[] from) = (Encoding.ASCII.GetBytes(name), Encoding.ASCII.GetBytes(source));
        KeySpace keys = Store.FindServed(Shards.Of(key))!.KeySpace;
        keys.Read(from, out ReadOnlySpan<byte> old);
        byte[] next = [.. old.Length < 16 ? "sixteen letters."u8 : old[added.Length..], .. Encoding.ASCII.GetBytes(added)];
        byte[] patch = (old.IsEmpty || name == source
            ? PatchEncoder.TryEncode(old, next, int.MaxValue)
            : PatchEncoder.TryEncode(old, next, int.MaxValue, [from], old.Length, 0))!;
        Write(key, OperationKind.CompareAndPatch, patch, keys.Read(key, out _));
        keys.Read(key, out ReadOnlySpan<byte> stored);
        Assert.True(stored.SequenceEqual(next));
    }

    /// <summary>Lets the store's own time pass.</summary>
    public void Pass(long timeMs)
    {
        _logMs += timeMs;
        Apply(new TimePassed(_logMs - timeMs, timeMs).Encode());
    }

    /// <summary>Logs an entry, if the cluster can.</summary>
    public bool Apply(byte[] entry)
    {
        if (!HasMajority || (!TimePassed.Is(entry) && Store.Validate(entry, isQuery: false) is not null)) return false;
        Store.Apply(new LogEntry(new LogIndex(++_index), new Term(1), EntryKind.Command, new LogTime(_logMs), entry), wantResult: false);
        return true;
    }

    public byte[] ReadChanges(byte[] request)
    {
        if (TailRequest.Read(request, Shards.ShardCount) is { } tails)
        {
            using TailAnswer answer = new(tails);
            byte[] bytes = answer.Add(Store).Encode().ToArray();
            Tamper?.Invoke(bytes);
            return bytes;
        }

        Assert.False(ChangesRequest.Read(request, Shards.ShardCount, out ChangesRequest? asked).IsError);
        asked!.WantsLifetimes = true;
        return _window.Answer(asked, [], isFinal: true)!;
    }

    /// <summary>Captures each shard's origin and items.</summary>
    public List<Change> ReadItems()
    {
        (ItemCapture capture, List<Change> items) = (Store.CaptureItems(), []);
        foreach (Shard shard in Store.State.Shards)
        {
            foreach (KeyRange range in (KeyRange[])[KeyRange.OfKey(ArchivedKeys.Tail), KeyRange.All])
            {
                for (PayloadReader page = new(capture.Read([shard.Id.Value], range, false, true, 1 << 28, out _)); !page.AtEnd;)
                {
                    (byte[] key, long version) = (page.Bytes().ToArray(), page.Varint());
                    long endMs = shard.Expiry?.NowMs + shard.Expiry?.Left(key) ?? 0;
                    items.Add(new(shard.Id.Value, ChangeKind.Put, version, key, page.Bytes().ToArray(), -endMs));
                }
            }
        }

        capture.Release();
        return items;
    }

    private void Write(byte[] key, OperationKind kind, byte[] value, long number)
    {
        if (!HasSeveralGroups) Stamper?.OnWrite();
        Assert.True(Apply(Encode(key, kind, value, number)));
    }

    private byte[] Encode(byte[] key, OperationKind kind, byte[] value, long number)
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(new ClientId(7));
        batch.TryAdd(new WriteOperation { Kind = kind, Sequence = _index + 1, Floor = _index, Key = key, Value = value, Number = number });
        return batch.ToArray();
    }
}

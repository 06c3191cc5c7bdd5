using System.Text;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>A model of a cluster's disks, which outlive its processes.</summary>
internal sealed class ModelCluster(Guid id, VirtualTime time) : IArchivedStore
{
    private static readonly ShardFunction Shards = ShardFunction.HashTag(2);
    private readonly SortedDictionary<string, Change> _items = new(StringComparer.Ordinal);
    private readonly List<Change>[] _window = [[], []];
    private readonly long[] _revisions = new long[2];
    private (long[] Revisions, long TimeMs)? _firstWrite;

    public string Node => "n1";

    public IReadOnlyList<string> Nodes { get; } = ["n1"];

    public (Guid Id, ShardFunction Shards, KeyValueLimits Limits) Cluster => (id, Shards, KeyValueLimits.Default);

    public IClerk Clerk { get; } = new FakeClerk();

    public long SpoolBytes => 32 << 10;

    public bool HasStoppingSilos => false;

    /// <summary>How often the writer has reported its positions, and whether the last ones were the newest.</summary>
    public (int Count, bool IsCurrent) Reports { get; private set; }

    /// <summary>Whether the last report lets large writes wait for the writer.</summary>
    public bool IsPaced { get; private set; }

    /// <summary>Whether each answer is slow and full, as if the writer never caught up.</summary>
    public bool IsFlooded { get; set; }

    public string Content => Describe(_items.Values);

    /// <summary>All keys with their values and versions.</summary>
    public static string Describe(IEnumerable<Change> items) => string.Join(' ', items
        .Select(static item => $"{Encoding.ASCII.GetString(item.Key.Span)}={Encoding.ASCII.GetString(item.Value.Span)}@{item.Revision}")
        .Order(StringComparer.Ordinal));

    /// <summary>Begins the time of a new process.</summary>
    public void Open() => _firstWrite = null;

    /// <summary>Drops the recent changes, as a snapshot before a restart does.</summary>
    public void DropWindow() => Array.ForEach(_window, static changes => changes.Clear());

    public void Load(IEnumerable<Change> items, long[]? revisions = null)
    {
        foreach (Change item in items) _items[Encoding.ASCII.GetString(item.Key.Span)] = item;
        Array.Fill(_revisions, _items.Values.Select(static item => item.Revision).DefaultIfEmpty().Max() + 10_000);
        revisions?.CopyTo(_revisions, 0);
    }

    public void Write(string name, ChangeKind kind, string value)
    {
        _firstWrite ??= ([.. _revisions], time.NowMs);
        if (!_items.Remove(name, out Change old)) kind = ChangeKind.Put;
        byte[] key = Encoding.ASCII.GetBytes(name);
        int shard = Shards.Of(key).Value;
        Change change = new(shard, kind, ++_revisions[shard], key, Encoding.ASCII.GetBytes(value), 0);
        _window[shard].Add(change);
        if (kind == ChangeKind.Append) change = change with { Value = (byte[])[.. old.Value.Span, .. change.Value.Span] };
        if (kind != ChangeKind.Delete) _items[name] = change with { Kind = ChangeKind.Put };
    }

    public void Report(byte[] positions)
    {
        IsPaced = positions.Length > 0;
        if (!IsPaced) return;
        Assert.False(ChangesRequest.Read(positions, _revisions.Length, out ChangesRequest? request).IsError);
        Reports = (Reports.Count + 1, request!.Positions.Select(static one => one.Revision).SequenceEqual(_revisions));
    }

    public Task<bool> LeadsAsync() => Task.FromResult(true);

    public async Task<byte[]?> ReadChangesAsync(string node, byte[] request)
    {
        if (IsFlooded) await Task.Delay(TimeSpan.FromMilliseconds(100), new VirtualTime.Clock(time));
        Assert.False(ChangesRequest.Read(request, _revisions.Length, out ChangesRequest? asked).IsError);
        ChangesAnswerBuilder answer = new();
        answer.Begin();
        foreach (ShardPosition position in asked!.Positions)
        {
            (List<Change> window, long revision) = (_window[position.Shard.Value], _revisions[position.Shard.Value]);
            bool isBehind = revision - position.Revision > window.Count;
            answer.BeginPart(position.Shard);
            // The writer skips a revision that it has.
            if (IsFlooded) answer.Add(ChangeKind.Put, position.Revision, "k"u8, new byte[1 << 20]);
            foreach (Change change in window.TakeLast(isBehind ? 0 : (int)(revision - position.Revision)))
                answer.Add(change.Kind, change.Revision, change.Key.Span, change.Value.Span);
            answer.EndPart(isBehind ? ChangesStatus.Behind : ChangesStatus.Ok, isBehind ? position.Revision : revision);
        }

        return answer.ToArray();
    }

    public Task<(Cut? Cut, string? Problem)> TryCutAsync(CancellationToken cancellationToken)
    {
        EarlierRevisions[] starts = _firstWrite is { } first ? [new(first.Revisions, time.NowMs - first.TimeMs)] : [];
        return Task.FromResult<(Cut?, string?)>((new Cut([.. _revisions], []) { Starts = starts }, null));
    }

    public IAsyncEnumerable<Change> ReadItemsAsync(Change after, CancellationToken cancellationToken) => _items.Values
        .Where(item => item.Shard > after.Shard || (item.Shard == after.Shard && item.Key.Span.SequenceCompareTo(after.Key.Span) > 0))
        .OrderBy(static item => item.Shard).ToArray().ToAsyncEnumerable();
}

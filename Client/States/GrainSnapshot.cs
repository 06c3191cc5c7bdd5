using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>Reads whole states and reminders from keys that do not change: those of a snapshot, a backup or a restore point.</summary>
internal static class GrainSnapshot
{
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Runs a function on a consistent snapshot of a cluster.</summary>
    /// <exception cref="ClientException">The snapshot cannot be taken, or its node has dropped it.</exception>
    public static async Task UseAsync(ICluster cluster, Func<RangeReader, Task> use, CancellationToken cancellationToken)
    {
        await using IStoreReader snapshot = await cluster.CaptureAsync(CaptureTimeout, cancellationToken);
        try
        {
            await use(RangeReaders.Of(snapshot.ScanAsync));
        }
        catch (InvalidOperationException e)
        {
            throw new ClientException(e.Message, e);
        }
    }

    /// <summary>Reads the states, also cleared ones, and then the reminders.</summary>
    /// <param name="read">Reads the keys.</param>
    /// <param name="scopes">The scopes.</param>
    /// <param name="type">Only those of this grain type; null for all.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public static async IAsyncEnumerable<(GrainItem Item, string? ETag)> ReadAsync(
        RangeReader read, ScopeFilter scopes, GrainType? type, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        StateCatalog catalog = new(read);
        await foreach (StateScope scope in catalog.ScopesAsync(scopes, cancellationToken))
        {
            await foreach ((StateEntry entry, ReadOnlyMemory<byte> stored, _) in
                new StateSnapshot(read).ReadAsync(scope, type, cancellationToken))
            {
                byte[]? content = entry.Record.Exists ? stored.ToArray() : null;
                yield return (new StateItem(scope, entry.Grain, entry.Name, content), entry.ETag.Text);
            }
        }

        await foreach ((StateScope scope, ReminderEntry entry) in
            new ReminderCatalog(read).ListAsync(scopes, grain: null, cancellationToken))
            if (type is null || entry.GrainId.Type == type) yield return (new ReminderItem(scope, entry), entry.ETag);
    }

    /// <summary>Reads the states and reminders of a grain type in keys of a restore point, with one grain in memory.</summary>
    public static IAsyncEnumerable<(GrainItem Item, string? ETag)> ReadAsync(
        IAsyncEnumerable<Change> keys, StateScope scope, GrainType type, CancellationToken cancellationToken) => GroupByGrainAsync(keys)
        .SelectMany(some => ReadAsync(RangeReaders.Of(some), new ScopeFilter(scope.ServiceId, scope.KeyPrefix), null, cancellationToken))
        .Where(one => one.Item.Grain.Type == type);

    /// <summary>Reads a restore point. Only the keys of one shard are in order.</summary>
    public static RangeReader ReaderOf(RestorePoint point) => (range, _, cancellationToken) =>
        point.ReadAsync(range, cancellationToken).Select(static item => new ScanItem(item.Key, item.Value, item.Revision));

    // The keys of a grain have one tag, so they follow each other in one shard.
    private static async IAsyncEnumerable<List<ScanItem>> GroupByGrainAsync(IAsyncEnumerable<Change> items)
    {
        (List<ScanItem> keys, long bytes) = ([], 0);
        await foreach (Change item in items)
        {
            if (keys is [var first, ..] && !ShardFunction.TagOf(first.Key.Span).SequenceEqual(ShardFunction.TagOf(item.Key.Span)))
            {
                yield return keys;
                (keys, bytes) = ([], 0);
            }

            if ((bytes += item.Value.Length) > GrainRewind.MaxGrainBytes)
                throw new ClientException("a grain has more than 1 GiB in the archive; restore all of it into a new directory instead");
            keys.Add(new ScanItem(item.Key, item.Value, item.Revision));
        }

        if (keys.Count > 0) yield return keys;
    }
}

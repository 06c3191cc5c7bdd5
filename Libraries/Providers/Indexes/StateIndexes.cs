using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>
/// The indexes and the expiry of one storage provider in one silo: the parts that writes, queries and background work share.
/// </summary>
internal sealed class StateIndexes
{
    public StateIndexes(
        IClerk clerk, KeyValueLimits limits, StateStore store, StateScope scope, QuorleansGrainStorageOptions options,
        IEnumerable<GrainIndex> declared)
    {
        (Clerk, Store, Scope, Keys) = (clerk, store, scope, new StateKeys(scope.ServiceId, scope.KeyPrefix));
        IGrainStorageSerializer serializer = options.GrainStorageSerializer;
        Functions = new(declared.Distinct().ToDictionary(index => IndexDefinition.Of(Keys, index, serializer)), serializer, limits);
        Expiry = new ExpiryRules(options, Keys);
        Rewriter = new StateRewriter(clerk, store, Functions);
        Queries = new IndexQueries(this);
        if (Functions.Declared.Keys.Any(static index => index.IsUnique)) store.Planner.UniqueGate = new UniqueGate(this);
    }

    /// <summary>The time after which another silo takes over the background work of one that has died.</summary>
    public TimeSpan LockTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether the host is an Orleans client, which declares no index and only queries those of the silos.</summary>
    public bool IsInClient { get; init; }

    public IClerk Clerk { get; }

    public StateStore Store { get; }

    public StateScope Scope { get; }

    public StateKeys Keys { get; }

    public IndexFunctions Functions { get; }

    public ExpiryRules Expiry { get; }

    public StateRewriter Rewriter { get; }

    public IndexQueries Queries { get; }

    public CatalogStore Catalogs => Store.Planner.Catalogs;

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>See <see cref="EarlierWriters.Find"/>.</summary>
    public Func<GrainType?, IndexObstacle?> FindObstacle { get; init; } = static _ => null;

    /// <summary>By the ids of indexes: a state for which this silo's function returns other values than the stored ones.</summary>
    public ConcurrentDictionary<string, StateKey> Mismatches { get; } = [];

    /// <summary>Creates the background work for each index that the provider declares.</summary>
    public IndexKeeper[] CreateKeepers() =>
    [
        .. Functions.Declared.Select(index => new IndexKeeper(this, index.Key, index.Value.GrainType)),
        .. Expiry.Indexes.Select(index => new IndexKeeper(this, index.Definition, index.Type)),
    ];

    /// <summary>Brings the entries of some states up to date.</summary>
    /// <returns>Whether any has changed. False if the store has failed.</returns>
    public async Task<bool> CatchUpAsync(StateKey[] states, CancellationToken cancellationToken)
    {
        bool isChanged = false;
        try
        {
            foreach (StateKey key in states)
                isChanged |= await Rewriter.ReindexAsync(key.ToString(), null, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClerkException or QuorleansStorageException)
        {
            // The caller reports the violation that it has found.
        }

        return isChanged;
    }

    /// <summary>Whether an index's function returns other values for a state than its stored entries have.</summary>
    /// <returns>False if the state is missing or pending, or changes meanwhile.</returns>
    public async Task<bool> HasOtherEntriesAsync(GrainIndex index, string id, StateKey key, CancellationToken cancellationToken)
    {
        Evaluation? now = await Rewriter.EvaluateAsync(index, key.ToString(), cancellationToken).ConfigureAwait(false);
        if (now is not { Values: { } values }) return false;
        if (now.Basis.Sections?.ByIndex.GetValueOrDefault(id) is not { IsPending: false } stored) return false;
        if (values.Select(index.Comparable).ToHashSet().SetEquals(stored.Values.Select(index.Comparable))) return false;

        // The sections were read after the record, and may belong to a later one.
        GetResult record = await Clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
        return record.Version == now.Basis.Version;
    }

    /// <summary>Works on an index unless another silo does. The lock only avoids double work: each step is safe without it.</summary>
    /// <param name="id">The index.</param>
    /// <param name="work">Its token is also cancelled when the lock is lost.</param>
    /// <param name="cancellationToken">Ends the work.</param>
    public async Task WorkAloneAsync(string id, Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        DistributedLock exclusive = new(Clerk, IndexKeys.Lock(id), LockTime);
        HeldLock? held;
        try
        {
            held = await exclusive.TryAcquireAsync("", cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e) when (e.Error == ClerkError.DiskFull)
        {
            // A full disk still accepts the deletions of expiry, which free space.
            await work(cancellationToken).ConfigureAwait(false);
            return;
        }

        if (held is null) return;
        try
        {
            using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, cancellationToken);
            await work(end.Token).ConfigureAwait(false);
        }
        finally
        {
            // A silo that stops must not wait for a store without a majority. The lock expires by itself.
            await held.DisposeAsync().AsTask().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Reads all keys with a prefix, page by page.</summary>
    public IAsyncEnumerable<ScanItem> ScanAsync(string prefix, int pageItems, CancellationToken cancellationToken) =>
        Clerk.ScanAllAsync(new ScanRequest { Prefix = IndexKeys.Bytes(prefix), Limit = pageItems }, cancellationToken);

    /// <summary>Reads the first key with a prefix at or after a position; null if there is none.</summary>
    public async Task<string?> FirstKeyAsync(string prefix, string from, CancellationToken cancellationToken)
    {
        ScanRequest first = new() { Prefix = IndexKeys.Bytes(prefix), From = IndexKeys.Bytes(from), Limit = 1 };
        return await Clerk.ScanAllAsync(first, cancellationToken).Select(static item => IndexKeys.Text(item.Key))
            .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false);
    }
}

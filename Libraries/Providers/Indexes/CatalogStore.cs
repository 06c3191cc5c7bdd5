using System.Collections.Concurrent;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Reads and changes the <see cref="Catalog"/>, and fences writers that have an outdated copy of it. Thread-safe.</summary>
/// <remarks>
/// Each shard has a guard key with the catalog's token. A write that creates a record or changes an indexed one compares the guard of its
/// own shard, which costs no round trip. A guard is set only in a transaction that compares the catalog's version. So after
/// <see cref="FenceAsync"/>, no such write succeeds with an earlier catalog. The build changes the version of every other record.
/// </remarks>
internal sealed class CatalogStore(IClerk clerk)
{
    private const int MaxAttempts = 50, MaxFailures = 3, ManyWrites = 200;
    private static readonly ConcurrentDictionary<ShardFunction, string[]> GuardsByFunction = [];
    private readonly Lock _gate = new();
    private volatile Catalog _current = Catalog.Empty;
    private long _reads, _currentRead;
    private int _unguardedWrites;

    /// <summary>The catalog as it was last read. It may be outdated.</summary>
    public Catalog Current => _current;

    /// <summary>Whether this process has ever read a catalog.</summary>
    public bool HasExisted { get; private set; }

    /// <summary>Whether this process has made many writes that compare no guard since it last read the catalog.</summary>
    public bool IsWritingBlindly => Volatile.Read(ref _unguardedWrites) >= ManyWrites;

    /// <summary>
    /// Removes all indexes, and prevents new ones until <see cref="EndRestoreAsync"/>. A restore writes records without their entries.
    /// </summary>
    public static async Task BeginRestoreAsync(IClerk clerk, CancellationToken cancellationToken)
    {
        await clerk.PutAsync(IndexKeys.Bytes(IndexKeys.Catalog), new Catalog(0, [], isRestoring: true).Encode(), cancellationToken)
            .ConfigureAwait(false);

        // A running sweep would otherwise delete a restored state by the write time of the state that it has replaced.
        await new CatalogStore(clerk).FenceAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lets the silos build their indexes again.</summary>
    public static Task EndRestoreAsync(IClerk clerk, CancellationToken cancellationToken) =>
        clerk.DeleteAsync(IndexKeys.Catalog, cancellationToken);

    /// <summary>Counts a write for <see cref="IsWritingBlindly"/>.</summary>
    public void CountUnguardedWrite()
    {
        if (!IsWritingBlindly) Interlocked.Increment(ref _unguardedWrites);
    }

    /// <summary>Reads the catalog.</summary>
    public async Task<Catalog> LoadAsync(CancellationToken cancellationToken)
    {
        long read = Interlocked.Increment(ref _reads);
        GetResult found = await clerk.GetAsync(IndexKeys.Catalog, cancellationToken).ConfigureAwait(false);
        Volatile.Write(ref _unguardedWrites, 0);
        Catalog known = _current, catalog = known.Version == found.Version ? known : Catalog.Parse(found);
        lock (_gate)
        {
            // A late response must not hide an index from a build, which would skip states.
            if (read > _currentRead) (_current, _currentRead) = (catalog, read);
            HasExisted |= found.Found;
        }

        return catalog;
    }

    /// <summary>Changes the catalog.</summary>
    /// <param name="change">Returns the next catalog, or null if nothing remains to be done. It is called until it returns null.</param>
    /// <param name="steps">Further operations of the same transaction.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The catalog for which <paramref name="change"/> has returned null.</returns>
    public Task<Catalog> ChangeAsync(Func<Catalog, Catalog?> change, TransactionStep[] steps, CancellationToken cancellationToken) =>
        RepeatAsync(
            catalog => Task.FromResult<TransactionStep[]?>(
                change(catalog) is { } next ? [Do.Put(IndexKeys.Bytes(IndexKeys.Catalog), next.Encode()), .. steps] : null),
            cancellationToken);

    /// <summary>Changes one index, if it exists.</summary>
    public Task<Catalog> ChangeAsync(string id, Func<CatalogIndex, CatalogIndex?> change, CancellationToken cancellationToken) =>
        ChangeAsync(
            catalog => catalog.Find(id) is { } index && change(index) is { } next ? catalog.With(next) : null, [], cancellationToken);

    /// <summary>Removes an index. <see cref="IndexCleaner"/> deletes its keys later.</summary>
    public Task RemoveAsync(string id, CancellationToken cancellationToken) =>
        ChangeAsync(catalog => catalog.Find(id) is { } index ? catalog.Without(index) : null, [], cancellationToken);

    /// <summary>The condition that a state's shard expects writers to have this catalog.</summary>
    public TransactionCompare IsCurrent(Catalog catalog, StateKey key) =>
        catalog.Token is { } token ? When.Value(GuardOf(key), token) : When.Missing(GuardOf(key));

    /// <summary>Reads the catalog, and makes the guard of a state's shard agree with it.</summary>
    public Task<Catalog> RefreshAsync(StateKey key, CancellationToken cancellationToken) => UpdateAsync(GuardOf(key), cancellationToken);

    /// <summary>Makes all guards agree with the catalog.</summary>
    public Task FenceAsync(CancellationToken cancellationToken)
    {
        // A Clerk that has not connected yet assumes the default function.
        IEnumerable<string> guards = GuardsOf(clerk.Shards).Union(GuardsOf(ShardFunction.Default));
        ParallelOptions options = new() { MaxDegreeOfParallelism = 64, CancellationToken = cancellationToken };
        return Parallel.ForEachAsync(guards, options, (guard, token) => new ValueTask(UpdateAsync(guard, token)));
    }

    private static string[] GuardsOf(ShardFunction shards) => GuardsByFunction.GetOrAdd(shards, static shards =>
    {
        string[] guards = new string[shards.ShardCount];

        // Without tags, all reserved keys are in one shard.
        if (!shards.HasTags) Array.Fill(guards, IndexKeys.Guard(0));
        for (int tag = 0, missing = shards.HasTags ? guards.Length : 0; missing > 0; tag++)
        {
            ref string guard = ref guards[shards.Of(IndexKeys.Bytes(IndexKeys.Guard(tag))).Value];
            if (guard is null) (guard, missing) = (IndexKeys.Guard(tag), missing - 1);
        }

        return guards;
    });

    private string GuardOf(StateKey key)
    {
        ShardFunction shards = clerk.Shards;
        return GuardsOf(shards)[shards.Of(key.Record).Value];
    }

    private Task<Catalog> UpdateAsync(string guard, CancellationToken cancellationToken) => RepeatAsync(
        async catalog => await clerk.GetStringAsync(guard, cancellationToken).ConfigureAwait(false) == catalog.Token
            ? null
            : [catalog.Token is { } token ? Do.Put(guard, token) : Do.Delete(guard)],
        cancellationToken);

    /// <summary>Executes operations under the condition that the catalog is unchanged, until none are needed.</summary>
    private async Task<Catalog> RepeatAsync(Func<Catalog, Task<TransactionStep[]?>> plan, CancellationToken cancellationToken)
    {
        for (int attempts = 0, failures = 0; attempts < MaxAttempts; attempts++)
        {
            Catalog catalog = await LoadAsync(cancellationToken).ConfigureAwait(false);
            if (await plan(catalog).ConfigureAwait(false) is not { } steps) return catalog;
            try
            {
                Txn change = Txn.If(When.Version(IndexKeys.Catalog, catalog.Version)).Then(steps).WithoutVersions();
                await clerk.TransactAsync(change, cancellationToken).ConfigureAwait(false);
            }
            catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
            {
                // Callers report the outcome of a state's write, which this transaction does not affect.
                if (++failures == MaxFailures) throw new ClerkException(e.Error, OperationOutcome.DidNotHappen, e.Message);
            }
        }

        throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen, "The list of indexes keeps changing. Try again.");
    }
}

using System.Runtime.ExceptionServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Shapes;

/// <summary>Reads and changes the catalog of one scope in the store. Thread-safe.</summary>
internal sealed class ShapeStore(IClerk clerk, KeyValueLimits limits, StateScope scope, TimeProvider time)
{
    /// <summary>The versions of one class, and the entries of a catalog, at most.</summary>
    public const int MostVersions = 64, MostEntries = 20_000;

    private const int MostBatchBytes = 64 << 10, MostConflicts = 1000;

    // A state's first write waits for the catalog, so both get the same number of attempts.
    private const int MostAttempts = 3;
    private readonly byte[] _head = ShapeCatalog.HeadOf(scope);
    private readonly Lock _lock = new();
    private (long Version, Task Task) _loading = (0, Task.CompletedTask);
    private volatile Loaded _loaded = new(ShapeCatalog.Empty, 0, 0);
    private int _begun;

    /// <summary>The catalog as it was last read.</summary>
    public ShapeCatalog Catalog => _loaded.Catalog;

    /// <summary>Gives <see cref="Catalog"/> all that was recorded before the call. That takes one read if it has not changed.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        long version = (await clerk.GetAsync(_head, cancellationToken).ConfigureAwait(false)).Version;
        Task loading;
        lock (_lock)
        {
            if (_loading.Version != version || _loading.Task is { IsCompleted: true, IsCompletedSuccessfully: false })
                _loading = (version, LoadAsync(version, ++_begun));
            loading = _loading.Task;
        }

        await loading.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Adds grain types and versions, and makes the versions the deployed ones. Call <see cref="RefreshAsync"/> first.</summary>
    /// <returns>The names of those that exceed a limit.</returns>
    public async Task<List<string>> RecordAsync(GrainShape[] grains, ClassShape[] classes, CancellationToken cancellationToken)
    {
        List<string> refused = [];
        ExceptionDispatchInfo? lost = null;
        for (int next = 0, conflicts = 0, unanswered = 0; ;)
        {
            (ShapeCatalog catalog, long version, _) = _loaded;
            (List<Entry> batch, int end, int bytes) = ([], next, 0);

            // The clock only orders the versions of two catalogs that a restore has joined.
            long stamp = catalog.Classes.Select(static one => one.Last + 1).Append(time.GetUtcNow().ToUnixTimeMilliseconds()).Max();
            for (; end < grains.Length + classes.Length && bytes < MostBatchBytes; end++)
            {
                if (batch.Count > 0 && 2 * (batch.Count + 2) > limits.MaxTransactionOperations) break;
                Entry? entry = end < grains.Length ? Plan(catalog, grains[end]) : Plan(catalog, classes[end - grains.Length], stamp);
                if (entry is null) continue;
                bool isFull = entry is { IsNew: true, Removed: null } && catalog.Classes.Count + catalog.Grains.Count >= MostEntries;
                if (isFull || entry.Value.Length > limits.MaxValueBytes) refused.Add(entry.Name);
                else (bytes, batch) = (bytes + entry.Value.Length, [.. batch, entry]);
            }

            if (batch.Count == 0) return refused;
            lost?.Throw();
            bool isWritten = false;
            try
            {
                isWritten = await TryWriteAsync(batch, version, cancellationToken).ConfigureAwait(false);
            }
            catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
            {
                // The refresh below shows whether the write has arrived. If it arrives after another, its condition fails.
                if (++unanswered == MostAttempts) lost = ExceptionDispatchInfo.Capture(e);
            }

            await RefreshAsync(cancellationToken).ConfigureAwait(false);
            if (isWritten) next = end;
            else if (++conflicts == MostConflicts)
                throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen, "Other silos keep changing it.");
        }
    }

    // A version whose members are all in the next one tells nothing about renames.
    private static ClassShape LeastUseful(ClassShape[] versions) => versions[..(MostVersions / 2)].Zip(versions.Skip(1))
        .FirstOrDefault(static pair => pair.First.Members.All(member => pair.Second.Find(member.Name) is not null)).First ?? versions[0];

    private Entry? Plan(ShapeCatalog catalog, GrainShape grain)
    {
        GrainShape? known = catalog.FindGrain(grain.Type);
        Dictionary<string, StateReading?>? readings = StateReading.Merge(known?.Readings, grain.Readings);
        string[] recorded = known?.Wrapped ?? [];
        string[] wrapped = [.. recorded.Union(grain.Wrapped ?? [])];
        if (known is not null)
        {
            bool hasAllStates = !grain.States.Except(known.States).Any() && wrapped.Length == recorded.Length;
            if (known.Keys.HasFlag(grain.Keys) && hasAllStates && readings == known.Readings) return null;
            grain = new(grain.Type, grain.Keys | known.Keys, grain.States.UnionBy(known.States, static state => state.Key).ToDictionary());
        }

        grain = grain with { Readings = readings, Wrapped = wrapped is [] ? null : wrapped };
        return new(grain.Type, ShapeCatalog.KeyOf(scope, grain), ShapeCatalog.Encode(grain), known is null, null);
    }

    private Entry? Plan(ShapeCatalog catalog, ClassShape shape, long stamp)
    {
        (ClassShape[] versions, string hash) = (catalog.VersionsOf(shape), ShapeCatalog.HashOf(shape));
        ClassShape? known = Array.Find(versions, version => ShapeCatalog.HashOf(version) == hash);
        if (known is not null && versions.All(version => version.Last <= known.Last)) return null;
        ClassShape? deployed = versions.Where(static version => version.FindConflict() is null).MaxBy(static version => version.Last);
        shape = shape with { After = known?.After ?? deployed?.First ?? 0 };
        byte[] value = ShapeCatalog.Encode(shape with { First = known?.First ?? stamp, Last = stamp });
        byte[]? removed = known is null && versions.Length >= MostVersions ? ShapeCatalog.KeyOf(scope, LeastUseful(versions)) : null;
        return new(shape.Name, ShapeCatalog.KeyOf(scope, shape), value, known is null, removed);
    }

    private async Task<bool> TryWriteAsync(List<Entry> batch, long version, CancellationToken cancellationToken)
    {
        Txn change = Txn.If(When.Version(_head, CompareOperator.Equal, version))
            .Then([
                .. batch.Select(static one => Do.Put(one.Key, one.Value)), Do.Put(_head, "1"u8.ToArray()),
                .. batch.Where(static one => one.Removed is not null).Select(static one => Do.Delete(one.Removed)),
            ]);
        return (await clerk.TransactAsync(change, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    private async Task LoadAsync(long version, int number)
    {
        ShapeCatalog catalog = await ShapeCatalog.ReadAsync(RangeReaders.Of(clerk), scope, CancellationToken.None).ConfigureAwait(false);
        lock (_lock)
        {
            if (number > _loaded.Number) _loaded = new(catalog, version, number);
        }
    }

    private sealed record Loaded(ShapeCatalog Catalog, long Version, int Number);

    private sealed record Entry(string Name, byte[] Key, byte[] Value, bool IsNew, byte[]? Removed);
}

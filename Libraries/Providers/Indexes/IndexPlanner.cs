using System.Globalization;
using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>Computes the changes of indexes that go into the transaction of a record. Thread-safe.</summary>
/// <remarks>
/// A unique value has a claim: a key in the value's own shard that counts the states with that value. The first plan assumes that a new
/// value is free and that an old one has no duplicate. A plan after a failure reads the claims.
/// </remarks>
internal sealed class IndexPlanner(IClerk clerk, TimeProvider time)
{
    private readonly ConditionalWeakTable<object, StrongBox<(StateETag ETag, IndexSections Sections)>> _written = [];

    public CatalogStore Catalogs { get; } = new(clerk);

    public TimeProvider Time => time;

    /// <summary>Null for a writer that declares no unique index.</summary>
    public UniqueGate? UniqueGate { get; set; }

    /// <summary>The section of a state that is written at this moment, in an index of write times.</summary>
    public IndexSection WrittenNow(StateKey key) =>
        new([IndexValue.Encode(IndexKeys.TypeOf(key)) + IndexKeys.ValueEnd + IndexValue.Encode(time.GetLatestNow())]);

    /// <summary>The record that an ETag stands for. Sections of a later record do no harm, because its version differs.</summary>
    public async ValueTask<RecordBasis> BasisAsync(StateKey key, object holder, StateETag etag, CancellationToken cancellationToken)
    {
        if (etag.Write is null) return new(etag.Version, null);
        return _written.TryGetValue(holder, out var last) && last.Value.ETag == etag with { MayHaveParts = false }
            ? new(etag.Version, last.Value.Sections)
            : new(etag.Version, await ReadSectionsAsync(key, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Keeps the sections that a state object has written, which saves its next write a read.</summary>
    public void Remember(object holder, StateETag etag, IndexSections sections) =>
        _written.GetOrCreateValue(holder).Value = (etag, sections);

    /// <summary>Reads the sections of an indexed record. A restored record has none.</summary>
    public async Task<IndexSections> ReadSectionsAsync(StateKey key, CancellationToken cancellationToken)
    {
        string name = IndexKeys.Sections(key);
        string? text = await clerk.GetStringAsync(name, cancellationToken).ConfigureAwait(false);
        return text is null ? IndexSections.None : IndexSections.Parse(name, text);
    }

    /// <summary>Whether expiry may have deleted a state's record.</summary>
    public async Task<bool> ExpiresAsync(StateKey key, CancellationToken cancellationToken) =>
        (await Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false)).Covering(key).Any(static index => index.Definition.IsExpiry);

    /// <summary>Plans an application's write.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="basis">The record before.</param>
    /// <param name="change">The write.</param>
    /// <param name="readsClaims">Whether an earlier plan has failed.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="UniqueIndexException">Another state has a value.</exception>
    public ValueTask<WritePlan> PlanAsync(
        StateKey key, RecordBasis basis, StateChange change, bool readsClaims, CancellationToken cancellationToken)
    {
        bool hasUniqueIndex = UniqueGate is not null && change is { Exists: true, Values: not null };
        return hasUniqueIndex
            ? PlanUniqueAsync(key, basis, change, readsClaims, cancellationToken)
            : PlanAdmittedAsync(key, basis, change, readsClaims, cancellationToken);
    }

    /// <summary>Plans any change of a record's entries.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="basis">The record before.</param>
    /// <param name="after">Returns the sections afterwards, for the indexes that cover the state.</param>
    /// <param name="isStrict">Whether a unique value of another state is an error. Otherwise it becomes a duplicate.</param>
    /// <param name="readsClaims">Whether an earlier plan has failed.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public async Task<WritePlan> PlanAsync(
        StateKey key, RecordBasis basis, Func<CatalogIndex[], IndexSections> after, bool isStrict, bool readsClaims,
        CancellationToken cancellationToken)
    {
        Catalog catalog = Catalogs.Current;
        CatalogIndex[] covering = catalog.Covering(key);
        IndexSections next = after(covering), old = basis.Sections ?? IndexSections.None;
        while (covering.FirstOrDefault(index => index.Pending != PendingStates.Allowed && IsPending(next, index)) is { } closed)
        {
            catalog = await Catalogs.ChangeAsync(
                closed.Id, static index => index.Pending == PendingStates.Allowed ? null : index.With(PendingStates.Allowed),
                cancellationToken).ConfigureAwait(false);
            next = after(covering = catalog.Covering(key));
        }

        List<TransactionCompare> compares = [Catalogs.IsCurrent(catalog, key)];
        List<TransactionStep> steps = [];
        foreach (CatalogIndex index in covering)
        {
            string[] before = old.ByIndex.GetValueOrDefault(index.Id)?.Values ?? [];
            string[] now = next.ByIndex.GetValueOrDefault(index.Id)?.Values ?? [];
            foreach (string value in before.Except(now).Concat(now.Except(before)))
            {
                bool adds = now.Contains(value);
                string entry = IndexKeys.Entry(index.Id, value, key);
                steps.Add(adds ? Do.Put(IndexKeys.Bytes(entry), key.Identity) : Do.Delete(entry));
                if (!index.Definition.IsUnique) continue;
                (TransactionCompare unchanged, long count) = readsClaims
                    ? await ReadClaimAsync(key, index, value, adds && isStrict, cancellationToken).ConfigureAwait(false)
                    : AssumeClaim(index, value, adds);
                compares.Add(unchanged);
                steps.AddRange(ChangeClaim(index, value, count, adds ? count + 1 : count - 1));
            }

            if (IsPending(old, index) == IsPending(next, index)) continue;
            string mark = IndexKeys.Pending(index.Id, key);
            steps.Add(IsPending(next, index) ? Do.Put(mark, "") : Do.Delete(mark));
        }

        bool isIndexed = next.ByIndex.Count > 0;
        if (isIndexed && next.Encode() is var text && text != old.Encode()) steps.Add(Do.Put(IndexKeys.Sections(key), text));
        if (!isIndexed && basis.Sections is not null) steps.Add(Do.Delete(IndexKeys.Sections(key)));
        return new WritePlan(basis.Version, isIndexed ? next : null, [.. compares], [.. steps]);
    }

    /// <summary>Reads the grains that have an entry for a value.</summary>
    public async Task<List<GrainId>> HoldersAsync(string id, string value, int limit, CancellationToken cancellationToken)
    {
        List<GrainId> holders = [];
        ScanRequest entries = new() { Prefix = IndexKeys.Bytes(IndexKeys.Entries(id) + value + IndexKeys.ValueEnd), Limit = limit };
        await foreach (ScanItem entry in clerk.ScanAllAsync(entries, cancellationToken).ConfigureAwait(false))
        {
            holders.Add(IndexKeys.GrainOf(entry));
            if (holders.Count == limit) break;
        }

        return holders;
    }

    private static bool IsPending(IndexSections sections, CatalogIndex index) =>
        sections.ByIndex.GetValueOrDefault(index.Id)?.IsPending == true;

    private static (TransactionCompare, long) AssumeClaim(CatalogIndex index, string value, bool adds) =>
        adds ? (When.Missing(IndexKeys.Claim(index.Id, value)), 0) : (When.Value(IndexKeys.Claim(index.Id, value), "1"), 1);

    private static IEnumerable<TransactionStep> ChangeClaim(CatalogIndex index, string value, long before, long after)
    {
        string claim = IndexKeys.Claim(index.Id, value), duplicate = IndexKeys.Duplicate(index.Id, value);
        yield return after > 0 ? Do.Put(claim, after.ToString(CultureInfo.InvariantCulture)) : Do.Delete(claim);
        if ((before > 1) != (after > 1)) yield return after > 1 ? Do.Put(duplicate, "") : Do.Delete(duplicate);
    }

    // The plan's guard stands for the current catalog. If that is no longer the one that has admitted the write, a restore may have begun.
    private async ValueTask<WritePlan> PlanUniqueAsync(
        StateKey key, RecordBasis basis, StateChange change, bool readsClaims, CancellationToken cancellationToken)
    {
        while (true)
        {
            Catalog admitting = await UniqueGate!.AdmitAsync(key, basis, change, cancellationToken).ConfigureAwait(false);
            WritePlan plan = await PlanAdmittedAsync(key, basis, change, readsClaims, cancellationToken).ConfigureAwait(false);
            if (Catalogs.Current.Version == admitting.Version) return plan;
        }
    }

    private ValueTask<WritePlan> PlanAdmittedAsync(
        StateKey key, RecordBasis basis, StateChange change, bool readsClaims, CancellationToken cancellationToken)
    {
        if (basis is not { Version: > 0, Sections: null } || Catalogs.Current.Covering(key).Length > 0)
            return new(PlanAsync(key, basis, SectionsAfter(key, basis, change), true, readsClaims, cancellationToken));
        Catalogs.CountUnguardedWrite();
        return new(new WritePlan(basis.Version, null, [], []));
    }

    private Func<CatalogIndex[], IndexSections> SectionsAfter(StateKey key, RecordBasis basis, StateChange change) => covering =>
    {
        // A missing record of a state that expires accepts every ETag. So a deletion leaves a record until that expires, too.
        if (change.Write is null && !covering.Any(static index => index.Definition.IsExpiry)) return IndexSections.None;
        return new(covering.ToDictionary(static index => index.Id, SectionOf), default);

        IndexSection SectionOf(CatalogIndex index)
        {
            if (index.Definition.IsExpiry) return WrittenNow(key);
            if (!change.Exists) return IndexSection.Empty;
            return change.Values?.GetValueOrDefault(index.Definition) is { } values
                ? new(values)
                : new(basis.Sections?.ByIndex.GetValueOrDefault(index.Id)?.Values ?? [], IsPending: true);
        }
    };

    private async Task<(TransactionCompare, long)> ReadClaimAsync(
        StateKey key, CatalogIndex index, string value, bool mustBeFree, CancellationToken cancellationToken)
    {
        string claim = IndexKeys.Claim(index.Id, value);
        GetResult found = await clerk.GetAsync(claim, cancellationToken).ConfigureAwait(false);
        TransactionCompare unchanged = When.Version(claim, found.Version);
        if (!mustBeFree || !found.Found) return (unchanged, found.Found ? long.Parse(found.Value.Span, CultureInfo.InvariantCulture) : 0);

        // Without a holder, the value has just been released, or `recover` has kept half of a transaction.
        if (await HoldersAsync(index.Id, value, 1, cancellationToken).ConfigureAwait(false) is not [GrainId owner]) return (unchanged, 0);
        throw new UniqueIndexException($"Cannot write {key}: the grain {owner} has the same value in the unique index "
            + $"'{index.Definition.Name}'. The state was not written.") { IndexName = index.Definition.Name, Owner = owner };
    }
}

/// <summary>An application's write.</summary>
/// <param name="Write">Its id; null if it deletes the record.</param>
/// <param name="Exists">Whether a state exists afterwards.</param>
/// <param name="Values">The state's values in the indexes that the writer declares.</param>
internal readonly record struct StateChange(WriteId? Write, bool Exists, IReadOnlyDictionary<IndexDefinition, string[]>? Values)
{
    /// <summary>The events that are committed with it; null for none.</summary>
    public Mail? Mail { get; init; }

    /// <summary>The serialized state.</summary>
    public ReadOnlyMemory<byte> Content { get; init; }
}

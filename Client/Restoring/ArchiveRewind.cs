using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Repair;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>Restores grains from a restore point, and removes the states and reminders that they have got since.</summary>
/// <param name="store">The store.</param>
/// <param name="point">The restore point.</param>
/// <param name="grains">The grains.</param>
/// <param name="copies">Finds the states that another database had at that time; null to remove those, too.</param>
internal sealed class ArchiveRewind(GrainStore store, RestorePoint point, GrainSelection grains, LaterCopies? copies) : GrainRewind(store)
{
    public GrainSelection Grains => grains;

    /// <summary>The number of states and reminders that stay, although the point lacks them.</summary>
    public long Imported { get; private set; }

    /// <inheritdoc/>
    protected override bool DeactivatesAll => grains.Grain is not null;

    /// <summary>Sets <see cref="GrainRewind.Events"/>. Damage elsewhere in the archive must not prevent the restore of states.</summary>
    public async Task LoadEventsAsync(ArchiveReader archive, CancellationToken cancellationToken)
    {
        try
        {
            Events = await grains.LoadEventsAsync(Store, new SavedStore(GrainSnapshot.ReaderOf(point), ReadLater), cancellationToken);
        }
        catch (ArchiveException e) when (!e.IsOutage)
        {
            point.Warn?.Invoke($"the events that were under way cannot be read, so the restore may lose them. {e.Message}");
        }

        IAsyncEnumerable<ScanItem> ReadLater(KeyRange range, int expected, CancellationToken token)
        {
            bool hasOneShard = range.TryGetShard(point.Shards, out ShardId only);
            IEnumerable<int> shards = hasOneShard ? [only.Value] : Enumerable.Range(0, point.Shards.ShardCount);
            return shards.ToAsyncEnumerable()
                .SelectMany(shard => archive.ReadLaterAsync(point, shard, range, static _ => true, token))
                .Where(static later => later.Change.Kind == ChangeKind.Put)
                .Select(static later => new ScanItem(later.Change.Key, later.Change.Value, later.Change.Revision));
        }
    }

    /// <inheritdoc/>
    protected override async IAsyncEnumerable<Step> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Imported = 0;
        await foreach ((GrainItem item, string? etag) in grains.ReadAsync(point, cancellationToken))
        {
            Note(ItemWriter.KeyOf(item));
            yield return Restore(item, etag, cancellationToken);
        }

        IAsyncEnumerable<LaterState> later = grains.ListAsync(Store, cancellationToken).Where(state => !Has(state.Key.Record))
            .Select(static state => new LaterState(new StateItem(state.Scope, state.Grain, state.Name, null), state.Bytes));
        await foreach (LaterState state in copies?.ResolveAsync(later, cancellationToken) ?? later)
        {
            if (state.IsUnknown || state.Item.Content is not null) Imported++;
            Note(ItemWriter.KeyOf(state.Item));
            Step step = state.IsUnknown ? Leave(state.Item) : Restore(state.Item, state.ETag, cancellationToken);
            yield return step with { Bytes = step.Bytes + state.Bytes };
        }

        foreach (StateItem deleted in FindDeletedHandlers()) yield return Restore(deleted, savedETag: null, cancellationToken);

        ReminderCatalog reminders = new(RangeReaders.Of(Store.Clerk));
        await foreach ((StateScope scope, ReminderEntry entry) in grains.Scopes.ToAsyncEnumerable()
            .SelectMany(one => reminders.ListAsync(new(one.ServiceId, one.KeyPrefix), grains.Grain, cancellationToken)))
        {
            ReminderItem item = new(scope, entry);
            if (!grains.Includes(item.Grain) || Has(ItemWriter.KeyOf(item))) continue;
            bool isImported = copies is not null && await copies.IsImportedAsync(item, cancellationToken);
            if (isImported) Imported++;
            yield return isImported ? Leave(item) : Delete(item, cancellationToken);
        }
    }

    // An event may have created a state that was deleted again. Neither the point nor the store lists it, but its inbox names it.
    private IEnumerable<StateItem> FindDeletedHandlers()
    {
        foreach (byte[] key in (Events?.UnderWay.HandledLater.States ?? []).Select(IndexKeys.Bytes))
        {
            if (Has(key) || StateScope.Parse(key, out int scopeBytes) is not { } scope) continue;
            StateEntry state = StateEntry.ReadAny(scope, scopeBytes, new ScanItem(key, default, 0));
            if (grains.Includes(state.Grain)) yield return new StateItem(scope, state.Grain, state.Name, null);
        }
    }
}

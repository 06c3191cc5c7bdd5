using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.KeyValue;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>Restores the states and reminders of one grain, or of all grains of a type. Inboxes and outboxes stay as they are.</summary>
/// <param name="point">The restore point.</param>
/// <param name="store">The store.</param>
/// <param name="restore">Compares and writes single items.</param>
/// <param name="scopes">The service and its key prefixes.</param>
/// <param name="type">The grain type.</param>
/// <param name="grain">The grain; null for all of the type.</param>
internal sealed class GrainRewind(
    RestorePoint point, GrainStore store, GrainRestore restore, StateScope[] scopes, GrainType type, GrainId? grain)
    : Rewind
{
    private readonly ConcurrentDictionary<GrainId, bool> _written = new();

    /// <summary>The grains whose states may have been written.</summary>
    public IEnumerable<GrainId> Written => _written.Keys;

    /// <summary>The only grain; null for all of the type.</summary>
    public GrainId? Grain => grain;

    public bool HasWrittenReminders { get; private set; }

    /// <summary>Reads the items that the restore point has.</summary>
    public async IAsyncEnumerable<GrainItem> ReadSavedAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (StateScope scope in scopes)
        {
            KeyRange[] ranges = grain is { } one
                ? [KeyRange.OfPrefix(scope.StateOf(one, "").Record), KeyRange.OfPrefix(scope.Reminders().OfGrain(one))]
                : [.. StateCatalog.RangesOf(scope, type), KeyRange.OfPrefix(scope.Reminders().All.Span)];
            foreach (KeyRange range in ranges)
            {
                await foreach (List<ScanItem> keys in GroupByGrainAsync(range, cancellationToken))
                {
                    await foreach (GrainItem item in GrainRestore.ReadAsync(keys, new(scope.ServiceId, scope.KeyPrefix), cancellationToken))
                        if (item.Grain.Type == type) yield return item;
                }
            }
        }
    }

    /// <inheritdoc/>
    protected override async IAsyncEnumerable<Step> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (GrainItem item in ReadSavedAsync(cancellationToken))
        {
            Note(ItemWriter.KeyOf(item));
            yield return new Step(() => CompareAsync(item, cancellationToken), (item as StateItem)?.Content?.Length ?? 0);
        }

        foreach (StateScope scope in scopes)
        {
            IAsyncEnumerable<StateEntry> states = grain is { } one
                ? store.Catalog.ListAsync(scope, one, cancellationToken)
                : store.Catalog.ListAsync(scope, type, [], RangeReaders.All, cancellationToken);
            await foreach (StateEntry state in states.Where(state => state.Record.Exists && !Has(state.Key.Record)))
                yield return new Step(
                    () => CompareAsync(new StateItem(scope, state.Grain, state.Name, null), cancellationToken), state.Bytes);

            ReminderCatalog reminders = new(RangeReaders.Of(store.Clerk));
            await foreach ((_, ReminderEntry entry) in reminders.ListAsync(new(scope.ServiceId, scope.KeyPrefix), grain, cancellationToken))
            {
                ReminderItem item = new(scope, entry);
                byte[] key = ItemWriter.KeyOf(item);
                if (entry.GrainId.Type != type || Has(key)) continue;
                Difference removal = new(item.ToString(), Remove, () =>
                {
                    HasWrittenReminders = true;
                    return store.Clerk.DeleteAsync(key, cancellationToken);
                });
                yield return new Step(() => Task.FromResult<Difference?>(removal));
            }
        }
    }

    // The keys of a grain have one tag, so they follow each other in one shard.
    private async IAsyncEnumerable<List<ScanItem>> GroupByGrainAsync(
        KeyRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (List<ScanItem> keys, long bytes) = ([], 0);
        await foreach (Change item in point.ReadAsync(range, cancellationToken))
        {
            if (keys is [var first, ..] && !ShardFunction.TagOf(first.Key.Span).SequenceEqual(ShardFunction.TagOf(item.Key.Span)))
            {
                yield return keys;
                (keys, bytes) = ([], 0);
            }

            if ((bytes += item.Value.Length) > GrainRestore.MaxGrainBytes)
                throw new ClientException("a grain has more than 1 GiB in the archive; restore all of it into a new directory instead");
            keys.Add(new ScanItem(item.Key, item.Value, item.Revision));
        }

        if (keys.Count > 0) yield return keys;
    }

    private async Task<Difference?> CompareAsync(GrainItem item, CancellationToken cancellationToken)
    {
        if (await restore.PlanAsync(item, cancellationToken) is not { } plan) return null;
        return new Difference(item.ToString(), item is StateItem { Content: null } ? Remove : plan.Replaces ? Replace : Create, () =>
        {
            if (item is StateItem) _written[item.Grain] = true;
            else HasWrittenReminders = true;
            return plan.Write();
        });
    }
}

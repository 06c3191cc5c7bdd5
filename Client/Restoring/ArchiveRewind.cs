using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Client.States;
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
    protected override async IAsyncEnumerable<Step> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Imported = 0;
        await foreach ((GrainItem item, string? etag) in grains.ReadAsync(point, cancellationToken))
        {
            Note(ItemWriter.KeyOf(item));
            yield return Restore(item, grains.Grain is null ? etag : null, cancellationToken);
        }

        IAsyncEnumerable<LaterState> later = grains.ListAsync(Store, cancellationToken).Where(state => !Has(state.Key.Record))
            .Select(static state => new LaterState(new StateItem(state.Scope, state.Grain, state.Name, null), state.Bytes));
        await foreach (LaterState state in copies?.ResolveAsync(later, cancellationToken) ?? later)
        {
            if (state.IsUnknown || state.Item.Content is not null) Imported++;
            Step step = state.IsUnknown ? Leave(state.Item) : Restore(state.Item, state.ETag, cancellationToken);
            yield return step with { Bytes = step.Bytes + state.Bytes };
        }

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
}

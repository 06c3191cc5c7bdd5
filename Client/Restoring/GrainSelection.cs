using Quorleans.Archive;
using Quorleans.Client.States;
using Quorleans.KeyValue;
using Quorleans.Providers.Repair;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>The grains of a restore.</summary>
/// <param name="Scopes">The service and its key prefixes.</param>
/// <param name="Type">The grain type.</param>
/// <param name="Grain">The only grain; null for all of the type.</param>
internal sealed record GrainSelection(StateScope[] Scopes, GrainType Type, GrainId? Grain)
{
    public bool Includes(GrainId grain) => grain.Type == Type && grain == (Grain ?? grain);

    /// <summary>Reads their states and reminders at a restore point.</summary>
    public IAsyncEnumerable<(GrainItem Item, string? ETag)> ReadAsync(RestorePoint point, CancellationToken cancellationToken) =>
        Scopes.ToAsyncEnumerable().SelectMany(scope => RangesOf(scope).ToAsyncEnumerable()
            .SelectMany(range => GrainSnapshot.ReadAsync(point.ReadAsync(range, cancellationToken), scope, Type, cancellationToken)));

    /// <summary>Lists their states in the store, also cleared ones.</summary>
    public IAsyncEnumerable<StateEntry> ListAsync(GrainStore store, CancellationToken cancellationToken) =>
        Scopes.ToAsyncEnumerable().SelectMany(scope => Grain is { } one
            ? store.Catalog.ListAsync(scope, one, cancellationToken)
            : store.Catalog.ListAsync(scope, Type, [], RangeReaders.All, cancellationToken));

    /// <summary>Reads the events that were under way to them in the source of the restore.</summary>
    public async Task<RewoundEvents> LoadEventsAsync(GrainStore store, SavedStore saved, CancellationToken cancellationToken)
    {
        IEnumerable<ReadOnlyMemory<byte>> states = Scopes.SelectMany(RangesOf).Select(static range => range.From)
            .Where(static prefix => prefix.Span.StartsWith(StateScope.StatesRoot));
        RestoredGrains grains = new(Scopes.FirstOrDefault().ServiceId ?? "", states, Includes);
        return new RewoundEvents(store.Clerk, await EventsUnderWay.ReadAsync(store.Clerk, saved, grains, cancellationToken));
    }

    private KeyRange[] RangesOf(StateScope scope) => Grain is { } one
        ? [KeyRange.OfPrefix(scope.StateOf(one, "").Record), KeyRange.OfPrefix(scope.Reminders().OfGrain(one))]
        : [.. StateCatalog.RangesOf(scope, Type), KeyRange.OfPrefix(scope.Reminders().All.Span)];
}

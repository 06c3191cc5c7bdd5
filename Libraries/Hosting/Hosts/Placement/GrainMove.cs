using Orleans.Runtime.Placement;
using Quorleans.Clerk;
using Quorleans.Providers.Moving;

namespace Quorleans.Hosting;

/// <summary>Moves one activation to another silo, if that interrupts nothing and loses nothing. Decision 0075 has the reasons.</summary>
/// <remarks>
/// Callers keep a grain's address in their caches, and would activate it again on its old silo. So this uses Orleans' migration, which
/// registers the new activation at once. The states stay behind, and the new activation reads the store.
/// </remarks>
internal static class GrainMove
{
    private const int Rounds = 8;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);
    private static readonly DeactivationReason Reason = new(DeactivationReasonCode.Migrating, "The grain follows the leader of its data.");

    /// <summary>Makes one attempt. Call it on the grain's scheduler.</summary>
    /// <param name="time">Orleans' clock.</param>
    /// <returns>Whether the migration has begun.</returns>
    public static async Task<bool> TryAsync(IGrainContext grain, SiloAddress home, TimeProvider time)
    {
        // A grain that is in use may be within a call at any single moment, so an attempt looks several times.
        for (int round = 0; round < Rounds && FindStates(grain) is { } states; round++)
        {
            if (round > 0) await Task.Delay(Pause);
            List<Func<bool>> areSaved = [];
            foreach (MovingState state in states) areSaved.Add(await state.PrepareComparisonAsync());

            // The rest is one turn, so no code of the grain runs between the checks and the start of the migration.
            bool hasSameStates = FindStates(grain)?.SequenceEqual(states) == true;
            if (!hasSameStates || !areSaved.TrueForAll(static isSaved => isSaved()) || !TryDeactivate(grain, time)) continue;
            foreach (MovingState state in states) state.StaysBehind = true;
            grain.Migrate(new() { [IPlacementDirector.PlacementHintKey] = home });
            return true;
        }

        return false;
    }

    /// <returns>Null if the activation has something besides its states that a new one would lack.</returns>
    private static MovingState[]? FindStates(IGrainContext grain)
    {
        // Orleans also keeps a timer for the calls that return an IAsyncEnumerable.
        if (OrleansPrivates.Timers.Property.GetValue(grain) is IReadOnlyCollection<IGrainTimer> { Count: > 0 }) return null;
        if (OrleansPrivates.IsKeptAlive.Property.GetValue(grain) is true) return null;

        // An application's own participant may hand over anything, also a state in Orleans' binary format.
        if (grain.GrainInstance is IGrainMigrationParticipant) return null;
        IGrainMigrationParticipant[] participants = MovingState.Protect(grain);
        MovingState[] states = [.. participants.OfType<MovingState>()];
        return states.Length == participants.Length ? states : null;
    }

    // Orleans' collector uses this method. Under the activation's lock, it refuses if a call runs or waits, if the grain has delayed its
    // deactivation, or if the activation is already ending.
    private static bool TryDeactivate(IGrainContext grain, TimeProvider time)
    {
        object[] arguments = [Reason, time.GetUtcNow().UtcDateTime, TimeSpan.Zero, true, CancellationToken.None];
        object? result = OrleansPrivates.TryCollect.Method.Invoke(grain, arguments);
        return $"{OrleansPrivates.CollectionAction.Property.GetValue(result)}" == OrleansPrivates.CollectionHasStarted;
    }
}

using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>The calls to a group for a cut. None throws: a node that does not answer in time gives the empty result.</summary>
internal interface IGroupCuts
{
    /// <summary>Reads a group's position after a linearizable read, and ends a hold.</summary>
    /// <param name="group">The group.</param>
    /// <param name="hold">The ticket of a hold; 0 to read without one.</param>
    /// <returns>Null if there is no leader, or the hold has ended before.</returns>
    Task<GroupCut?> ReadAsync(GroupPlace group, long hold);

    /// <summary>Lets new writes wait at the node that answered the last read.</summary>
    /// <returns>The ticket; 0 if there is no hold.</returns>
    Task<long> HoldAsync(GroupPlace group, int holdMs);
}

/// <summary>Takes cuts, by the rules of a capture: see <see cref="CaptureParts"/>. One call at a time.</summary>
/// <remarks>
/// Between the last hold and the first read, no group accepts a write. So a cut never has an effect without its cause. Unlike a capture,
/// it does not wait until the shards have executed decided transactions: it contains their operations instead.
/// </remarks>
/// <param name="groups">Calls the groups.</param>
internal sealed class Cutter(IGroupCuts groups)
{
    private const int ShortestHoldMs = 50, LongestHoldMs = 1_000;
    private int _holdMs = ShortestHoldMs;

    /// <summary>The reason why the last attempt gave no cut.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>The groups that may serve shards.</summary>
    public static List<GroupPlace> GroupsOf(ShardMap map) => CaptureParts.GroupsOf(map);

    /// <summary>Tries to take a cut.</summary>
    /// <param name="map">The map of shards, which may be stale.</param>
    /// <param name="mayHold">Whether writes may be held. Otherwise it succeeds only while there are none.</param>
    public async Task<Cut?> TryCutAsync(ShardMap map, bool mayHold)
    {
        List<GroupPlace> places = CaptureParts.GroupsOf(map);
        // No group is held while another one has no leader.
        GroupCut?[] parts = await Task.WhenAll(places.Select(place => groups.ReadAsync(place, 0))).ConfigureAwait(false);
        int silent = Array.IndexOf(parts, null);
        if (silent >= 0) return Fail($"{GroupNames.Of(places[silent].Gid)} has no leader that answers");
        if (places.Count == 1) return Join(map, parts!);
        if (!mayHold)
        {
            Cut? first = Join(map, parts!);
            parts = await Task.WhenAll(places.Select(place => groups.ReadAsync(place, 0))).ConfigureAwait(false);
            Cut? second = parts.Contains(null) ? null : Join(map, parts!);
            return first is { Pending: [] } && second is { Pending: [] } && first.Revisions.SequenceEqual(second.Revisions)
                ? second
                : Fail("the store is still being written");
        }

        long[] holds = await Task.WhenAll(places.Select(place => groups.HoldAsync(place, _holdMs))).ConfigureAwait(false);
        // Also if a hold is missing, because the read ends the others at once.
        parts = await Task.WhenAll(
            places.Select((place, i) => holds[i] == 0 ? Task.FromResult<GroupCut?>(null) : groups.ReadAsync(place, holds[i])))
            .ConfigureAwait(false);
        int late = Array.IndexOf(parts, null);
        // A slow network or a busy machine needs longer holds. There each attempt takes seconds, so the limit rises in few steps.
        _holdMs = Math.Clamp(late < 0 ? _holdMs - (_holdMs / 8) : 4 * _holdMs, ShortestHoldMs, LongestHoldMs);
        return late < 0 ? Join(map, parts!) : Fail($"{GroupNames.Of(places[late].Gid)} has not answered while its writes were held");
    }

    private Cut? Join(ShardMap map, GroupCut[] parts)
    {
        ShardCut[] shards = [.. parts.SelectMany(static part => part.Shards).OrderBy(static shard => shard.Shard)];
        int moving = CaptureParts.FindMoving(map, shards.Select(static shard => (shard.Shard, shard.Epoch)));
        if (moving >= 0) return Fail($"shard {moving} is changing hands");
        HashSet<ReadOnlyMemory<byte>> decided =
            new(parts.SelectMany(static part => part.Committed).Select(static id => new ReadOnlyMemory<byte>(id)), KeyComparer.Instance);
        PendingOperations[] pending =
        [
            .. from prepared in parts.SelectMany(static part => part.Prepared)
               where decided.Contains(prepared.Id)
               select new PendingOperations(prepared.Shard, prepared.Transaction),
        ];
        return Cut.Of(shards, pending);
    }

    private Cut? Fail(string problem)
    {
        Problem = problem;
        return null;
    }
}

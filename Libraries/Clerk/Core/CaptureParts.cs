using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The rules by which a client joins the captures of several groups to one snapshot of the store.</summary>
internal static class CaptureParts
{
    /// <summary>The groups to hold and capture: those that own a shard or receive one.</summary>
    public static List<GroupPlace> GroupsOf(ShardMap map)
    {
        HashSet<int> needed = [];
        foreach (ShardPlace shard in map.Shards) needed.UnionWith([shard.Owner, shard.MoveTo]);
        List<GroupPlace> groups = [];
        foreach (GroupPlace group in map.Groups)
            if (needed.Contains(group.Gid)) groups.Add(group);
        return groups;
    }

    /// <summary>Finds a shard whose move makes the captures inconsistent.</summary>
    /// <param name="map">The map from which the groups were chosen.</param>
    /// <param name="captured">The shards of all captures.</param>
    /// <returns>The shard's number; -1 if there is none.</returns>
    public static int FindMoving(ShardMap map, IEnumerable<(int Shard, long Epoch)> captured)
    {
        int[] copies = new int[map.Shards.Length];
        foreach ((int shard, long epoch) in captured)
        {
            // After two moves, the shard may have writes from a group that was not held.
            if (epoch > map.Shards[shard].Epoch + 1) return shard;
            copies[shard]++;
        }

        // A shard that is moving may be missing, or in two captures. One of these may lack a transaction that the other has.
        return Array.FindIndex(copies, static count => count != 1);
    }

    /// <summary>
    /// Finds the prepared transactions that belong to the snapshot, because the capture of their primary has committed them. All their
    /// shards were prepared before the decision was sent.
    /// </summary>
    /// <param name="prepared">The encoded ids that are prepared in one capture.</param>
    /// <param name="committed">The encoded ids that are committed in any capture.</param>
    public static byte[][] FindCommitted(IEnumerable<byte[]> prepared, IEnumerable<byte[]> committed)
    {
        HashSet<string> decided = new(StringComparer.Ordinal);
        foreach (byte[] id in committed) decided.Add(Convert.ToHexString(id));
        List<byte[]> found = [];
        foreach (byte[] id in prepared)
            if (decided.Contains(Convert.ToHexString(id))) found.Add(id);
        return [.. found];
    }
}

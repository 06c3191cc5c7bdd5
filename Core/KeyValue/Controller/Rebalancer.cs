namespace Quorleans.KeyValue.Controller;

/// <summary>
/// Distributes shards over groups. The numbers of shards per group differ by at most one. No other distribution with this property changes fewer
/// targets. Deterministic.
/// </summary>
/// <remarks>
/// With N shards and G groups, N mod G groups must have ⌈N/G⌉ shards and the others ⌊N/G⌋. A group with c shards and a quota of q keeps at most
/// min(c, q), so at least N - Σ min(c, q) targets change. This algorithm reaches that bound. The sum is largest when the groups with most shards get the larger
/// quotas. A larger quota saves a change only for a group with more than ⌊N/G⌋ shards, and then exactly one.
/// <para>
/// Among equal distributions it prefers the one that copies least data: a shard goes to its present owner if that group has room. <c>RebalancerTests</c> compares
/// the result with all possible distributions of small cases.
/// </para>
/// </remarks>
internal static class Rebalancer
{
    /// <summary>Assigns a target to every shard.</summary>
    /// <param name="targets">The gid for each shard. Input: the previous targets, which may be 0 or removed groups. Output: the new targets.</param>
    /// <param name="owners">The gid of the group that has each shard's data, or 0.</param>
    /// <param name="gids">The groups, ascending. Without groups, all targets become 0.</param>
    public static void Spread(Span<int> targets, ReadOnlySpan<int> owners, ReadOnlySpan<int> gids)
    {
        if (gids.IsEmpty)
        {
            targets.Clear();
            return;
        }

        int[] room = Rooms(targets, owners, gids);
        GiveUpSurplus(targets, owners, gids, room);
        GiveToOwners(targets, owners, gids, room);
        GiveToAny(targets, room, gids);
    }

    // The number of shards that each group can take (positive) or must give up (negative).
    private static int[] Rooms(ReadOnlySpan<int> targets, ReadOnlySpan<int> owners, ReadOnlySpan<int> gids)
    {
        int[] room = new int[gids.Length];
        long[] rank = new long[gids.Length];
        for (int i = 0; i < targets.Length; i++)
        {
            int group = gids.BinarySearch(targets[i]);
            if (group >= 0) rank[group] += 1L << 32;
            group = gids.BinarySearch(owners[i]);
            if (group >= 0) rank[group] += 1L << 16;
        }

        // Ordered by the number of shards, then of owned shards, then by gid. The gid makes ranks unique.
        int[] order = new int[gids.Length];
        for (int i = 0; i < order.Length; i++)
        {
            order[i] = i;
            room[i] = targets.Length / gids.Length - (int)(rank[i] >> 32);
            rank[i] = long.MaxValue - rank[i] - (ushort.MaxValue - i);
        }

        Array.Sort(rank, order);
        for (int i = 0; i < targets.Length % gids.Length; i++) room[order[i]]++;
        return room;
    }

    private static void GiveUpSurplus(Span<int> targets, ReadOnlySpan<int> owners, ReadOnlySpan<int> gids, int[] room)
    {
        // First shards whose owner has space for them, then shards whose data has not arrived yet, then any others.
        for (int pass = 0; pass < 3; pass++)
        {
            for (int i = 0; i < targets.Length; i++)
            {
                int group = gids.BinarySearch(targets[i]);
                if (group < 0 || room[group] >= 0) continue;
                if (pass < 2 && owners[i] == targets[i]) continue;
                if (pass == 0)
                {
                    int owner = gids.BinarySearch(owners[i]);
                    if (owner < 0 || room[owner] <= 0) continue;
                    room[owner]--;
                    targets[i] = owners[i];
                }
                else
                {
                    targets[i] = 0;
                }

                room[group]++;
            }
        }
    }

    private static void GiveToOwners(Span<int> targets, ReadOnlySpan<int> owners, ReadOnlySpan<int> gids, int[] room)
    {
        for (int i = 0; i < targets.Length; i++)
        {
            if (gids.BinarySearch(targets[i]) >= 0) continue;
            int owner = gids.BinarySearch(owners[i]);
            if (owner < 0 || room[owner] <= 0) continue;
            room[owner]--;
            targets[i] = owners[i];
        }
    }

    private static void GiveToAny(Span<int> targets, int[] room, ReadOnlySpan<int> gids)
    {
        int next = 0;
        for (int i = 0; i < targets.Length; i++)
        {
            if (gids.BinarySearch(targets[i]) >= 0) continue;
            while (room[next] <= 0) next++;
            room[next]--;
            targets[i] = gids[next];
        }
    }
}

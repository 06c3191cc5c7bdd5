namespace Quorleans;

/// <summary>The rule by which the nodes' clocks agree on the time. Pure.</summary>
internal static class ClockQuorum
{
    /// <summary>Finds the time of a majority: the median of the closest clocks that are more than half of all.</summary>
    /// <param name="clocks">The times of the nodes that have answered, all for the same moment.</param>
    /// <param name="nodes">The number of nodes, with the silent ones.</param>
    /// <param name="tolerance">The largest difference between clocks that agree, in the unit of the times.</param>
    /// <returns>Null if no majority agrees.</returns>
    public static long? Find(IEnumerable<long> clocks, int nodes, long tolerance)
    {
        long[] sorted = [.. clocks.Order()];
        int majority = (nodes / 2) + 1;
        long? agreed = null;
        for (int first = 0; first + majority <= sorted.Length; first++)
        {
            long spread = sorted[first + majority - 1] - sorted[first];
            if (spread <= tolerance) (agreed, tolerance) = (sorted[first + ((majority - 1) / 2)], spread);
        }

        return agreed;
    }
}

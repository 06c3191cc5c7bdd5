namespace Quorleans.Clerk;

/// <summary>Tells load shedding how long operations wait.</summary>
public sealed partial class ClerkCore
{
    /// <summary>
    /// The longest time that an operation had waited when its group's leader last responded. The wait for a silent or unknown leader
    /// does not count, because a failover is no overload.
    /// </summary>
    internal long LongestWaitMs
    {
        get
        {
            long longestMs = 0;
            foreach (GroupState group in _groups)
            {
                if (group.Locator.Leader is null) continue;
                long sinceMs = Math.Min(group.Oldest?.SentMs ?? long.MaxValue, Math.Min(SinceMs(group.Writes), SinceMs(group.Reads)));
                if (sinceMs < group.Locator.HeardMs) longestMs = Math.Max(longestMs, group.Locator.HeardMs - sinceMs);
            }

            return longestMs;
        }
    }

    // An operation that was refused before has waited for a lock or for a moving shard.
    private static long SinceMs(Lane lane) => lane.Queue.Head is { Refusals: 0 } head ? head.DeadlineMs - head.TimeoutMs : long.MaxValue;
}

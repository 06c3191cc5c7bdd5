namespace Quorleans.Raft.Node;

/// <summary>
/// Guards the reserve on the disks of a group with files. Deletions free space only through checkpoints and merges, which need the reserve.
/// So the leader keeps clients from taking it, on its own disk and on those of its followers.
/// </summary>
internal sealed class DiskQuota(RaftCore core, DiskMeter meter, FollowerShortages shortages, INodeSpace space, TurnClock clock)
{
    /// <summary>A shortage counts as lasting after this time. Another program may have filled the disk for a moment only.</summary>
    internal const int LastingMs = 30_000;

    /// <summary>The election timeouts after which a leader without space gives way, even if its node is still freeing some.</summary>
    internal const int ElectionsWithoutSpace = 8;

    private int _ticksWithoutReserve;

    // LacksReserve is read twice, because a deletion of files may end in between.
    internal DiskRoom Room => !LacksReserve ? DiskRoom.Enough : space.MakesSpace || !LacksReserve ? DiskRoom.Freeing : DiskRoom.Full;

    internal bool HasRoomToLead => Room == DiskRoom.Enough && !space.IsLogFull;

    /// <summary>Whether clients' writes would take the space that merges need. A log that reuses its segments would never notice.</summary>
    private bool LacksReserve => meter.Use.MergeReserve > 0 && space.StillLacksReserve();

    /// <summary>Whether this disk is about as full as an equal one without a reserve. Replicas differ by their dead data.</summary>
    private bool IsNearlyFull => space.Measure() < (2 * space.ReservedBytes) + (meter.Use.FileBytes / 16);

    /// <summary>Counts the time without a reserve.</summary>
    /// <returns>Whether this replica should leave the leadership to others.</returns>
    internal bool WatchReserve(int ticks)
    {
        DiskRoom room = Room;
        _ticksWithoutReserve = room == DiskRoom.Enough ? 0 : Math.Min(_ticksWithoutReserve, int.MaxValue / 2) + ticks;

        // Other groups and other programs may keep the node freeing space for ever.
        bool isFull = room == DiskRoom.Full || _ticksWithoutReserve > ElectionsWithoutSpace * clock.ElectionTicks;
        if (core.Role != RaftRole.Leader) return isFull;
        isFull |= shortages.FindFollowerWithoutReserve() is { Room: DiskRoom.Full } && IsNearlyFull;
        return isFull && IsMajority(CountFollowersWithRoom(out _));
    }

    /// <summary>Refuses a client's write if it would take a reserve.</summary>
    internal WriteRefusal? Admit()
    {
        DiskRoom room = Room;
        string? cause = room == DiskRoom.Enough ? null : space.DiskFullMessage;
        if (cause is null && FindFollowerToWaitFor() is { } follower)
        {
            room = follower.Room;
            cause = $"Node {follower.Node}, which has a replica of {core.Group.Name}, has no space left on its disk. "
                + "Delete keys, or free some space there.";
        }

        return cause is null ? null
            : room == DiskRoom.Freeing ? WriteRefusal.Busy($"{cause} Merges are freeing space; try again soon.")
            : WriteRefusal.Full(cause);
    }

    /// <summary>
    /// A voter without a reserve that stops the writes. Writes wait for its merges, because it might have no space to catch up later. If
    /// its disk is just smaller than the others, or full of other files, a majority goes on without it.
    /// </summary>
    private (string Node, DiskRoom Room)? FindFollowerToWaitFor()
    {
        if (shortages.FindFollowerWithoutReserve() is not { } worst) return null;
        if (!IsMajority(1 + CountFollowersWithRoom(out string? freeing)) || IsNearlyFull) return worst;
        return freeing is null ? null : (freeing, DiskRoom.Freeing);
    }

    /// <param name="freeing">
    /// The node of a voter that is up to date and has begun to free space; or null. Steady deletions keep a node freeing space for ever.
    /// </param>
    private int CountFollowersWithRoom(out string? freeing)
    {
        int count = 0;
        freeing = null;
        foreach (MemberProgress other in core.DescribeMembers())
        {
            if (other is not { Kind: MemberKind.Voter, IsActive: true } || other.Member.Id == core.Self) continue;
            FollowerShortages.Shortage shortage = shortages.Of(other.Member.Id);
            if (shortage.Disk == DiskRoom.Enough) count++;
            else if (shortage.Disk == DiskRoom.Freeing && other.IsCaughtUp && !IsLasting(shortage.DiskSince)) freeing = other.Member.Node;
        }

        return count;
    }

    private bool IsMajority(int voters) => 2 * voters > core.Membership.Voters.Length;

    private bool IsLasting(long sinceTick) => clock.MsSince(sinceTick) >= LastingMs;
}

namespace Quorleans.Raft.Node;

// The reserve on the disks of a group with files. Deletions free space only through checkpoints and merges, which need the reserve. So the
// leader keeps clients from taking it, on its own disk and on those of its followers.
internal sealed partial class Replica
{
    // Another program may have filled the disk for a moment only.
    private const int PatienceWithoutSpaceMs = 30_000;

    private int _ticksWithoutReserve;

    /// <summary>Whether clients' writes would take the space that merges need. A log that reuses its segments would never notice.</summary>
    private bool LacksReserve => _diskUse.MergeReserve > 0 && _node.StillLacksReserve();

    // LacksReserve is read twice, because a deletion of files may end in between.
    private DiskRoom DiskRoom => !LacksReserve ? DiskRoom.Enough : _node.MakesSpace || !LacksReserve ? DiskRoom.Freeing : DiskRoom.Full;

    /// <summary>Whether this disk is about as full as an equal one without a reserve. Replicas differ by their dead data.</summary>
    private bool IsNearlyFull => _node.Log.MeasureSpace() < (2 * _node.Log.KeptFree) + (_diskUse.FileBytes / 16);

    /// <summary>Counts the time without a reserve.</summary>
    /// <returns>Whether this replica should leave the leadership to others.</returns>
    private bool WatchReserve(int ticks)
    {
        DiskRoom room = DiskRoom;
        _ticksWithoutReserve = room == DiskRoom.Enough ? 0 : Math.Min(_ticksWithoutReserve, int.MaxValue / 2) + ticks;

        // Other groups and other programs may keep the node freeing space for ever.
        bool isFull = room == DiskRoom.Full || _ticksWithoutReserve > NodeLoop.ElectionsWithoutSpace * _node.Options.Raft.ElectionTicks;
        if (Core.Role != RaftRole.Leader) return isFull;
        isFull |= FindFollowerWithoutReserve() is { Room: DiskRoom.Full } && IsNearlyFull;
        return isFull && IsMajority(CountFollowersWithRoom(out _));
    }

    /// <summary>Answers a proposal if it would take a reserve.</summary>
    private bool TryRefuseForSpace(Proposal proposal)
    {
        DiskRoom room = DiskRoom;
        string? cause = room == DiskRoom.Enough ? null : _node.DiskFullMessage;
        if (cause is null && FindFollowerToWaitFor() is { } follower)
        {
            room = follower.Room;
            cause = $"Node {follower.Node}, which has a replica of {Group.Name}, has no space left on its disk. "
                + "Delete keys, or free some space there.";
        }

        if (cause is null) return false;
        if (room == DiskRoom.Freeing) RefuseAsBusy(proposal, Writes, $"{cause} Merges are freeing space; try again soon.");
        else proposal.SetResult(Answer(OutcomeStatus.DiskFull, error: cause));
        return true;
    }

    /// <summary>
    /// A voter without a reserve that stops the writes. Writes wait for its merges, because it might have no space to catch up later. If
    /// its disk is just smaller than the others, or full of other files, a majority goes on without it.
    /// </summary>
    private (string Node, DiskRoom Room)? FindFollowerToWaitFor()
    {
        if (FindFollowerWithoutReserve() is not { } worst) return null;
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
        foreach (MemberProgress other in Core.DescribeMembers())
        {
            if (other is not { Kind: MemberKind.Voter, IsActive: true } || other.Member.Id == Core.Self) continue;
            Shortage shortage = ShortageOf(other.Member.Id);
            if (shortage.Disk == DiskRoom.Enough) count++;
            else if (shortage.Disk == DiskRoom.Freeing && other.IsCaughtUp && !IsLasting(shortage.DiskSince)) freeing = other.Member.Node;
        }

        return count;
    }

    private bool IsMajority(int voters) => 2 * voters > Core.Membership.Voters.Length;

    internal bool IsLasting(long sinceTick) => (_node.Ticks - sinceTick) * _node.Options.Raft.TickMilliseconds >= PatienceWithoutSpaceMs;

    /// <summary>The voter with the least room among those without a reserve.</summary>
    private (string Node, DiskRoom Room)? FindFollowerWithoutReserve()
    {
        (string Node, DiskRoom Room)? worst = null;
        foreach (Shortage shortage in _shortages)
            if (shortage.Disk > (worst?.Room ?? DiskRoom.Enough) && NodeOfVoter(shortage) is { } node) worst = (node, shortage.Disk);
        return worst;
    }

    /// <summary>Whether a command of the cluster adds data to the files, and so must wait for disk and memory like a client's.</summary>
    private bool IsCopy(ReadOnlyMemory<byte> payload) => UsesFiles && _disk!.IsCopy(payload);
}

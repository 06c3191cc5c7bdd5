namespace Quorleans.Raft.Node;

/// <summary>
/// A leader's record of the followers that lack memory or disk space. They report that with each answer, and the quotas then stop the
/// writes that need it.
/// </summary>
internal sealed class FollowerShortages(RaftCore core, TurnClock clock)
{
    private readonly List<Shortage> _shortages = [];

    /// <summary>Records a follower's answer to AppendEntries.</summary>
    internal void Note(RaftMessage reply)
    {
        long since = Of(reply.From) is { Disk: not DiskRoom.Enough } known ? known.DiskSince : clock.Ticks;
        for (int i = _shortages.Count - 1; i >= 0; i--)
            if (_shortages[i].Member == reply.From || IsOutdated(_shortages[i].Tick)) _shortages.RemoveAt(i);
        if (reply.IsMemoryFull || reply.DiskRoom != DiskRoom.Enough)
            _shortages.Add(new Shortage(reply.From, clock.Ticks, reply.IsMemoryFull, reply.DiskRoom, since));
    }

    /// <summary>A member's current shortage; the default value if it has none.</summary>
    internal Shortage Of(MemberId id)
    {
        foreach (Shortage shortage in _shortages)
            if (shortage.Member == id && !IsOutdated(shortage.Tick)) return shortage;
        return default;
    }

    /// <summary>The node of a voter whose memory is full.</summary>
    internal string? FindFullFollower()
    {
        foreach (Shortage shortage in _shortages)
            if (shortage.IsMemoryFull && NodeOfVoter(shortage) is { } node) return node;
        return null;
    }

    /// <summary>The voter with the least room among those without a reserve.</summary>
    internal (string Node, DiskRoom Room)? FindFollowerWithoutReserve()
    {
        (string Node, DiskRoom Room)? worst = null;
        foreach (Shortage shortage in _shortages)
            if (shortage.Disk > (worst?.Room ?? DiskRoom.Enough) && NodeOfVoter(shortage) is { } node) worst = (node, shortage.Disk);
        return worst;
    }

    /// <summary>Refuses writes if the majority needs a blocked follower that has no room for them. Deletions would not help it.</summary>
    internal WriteRefusal? CheckBlockedFollowers()
    {
        foreach (Shortage shortage in _shortages)
        {
            if (shortage.Disk != DiskRoom.Blocked || NodeOfVoter(shortage) is not { } node) continue;
            int others = core.DescribeMembers().Count(member =>
                member is { Kind: MemberKind.Voter, IsActive: true } && Of(member.Member.Id).Disk != DiskRoom.Blocked);
            if (2 * others > core.Membership.Voters.Length) return null;
            string group = core.Group.Name;
            return WriteRefusal.Busy($"The replica of {group} on {node} is damaged, and has no room for more writes. "
                + $"If it is not repaired soon, run remove-replica {group} {node}, then add-replica {group} {node}.");
        }

        return null;
    }

    /// <summary>The node that has a shortage. Voters that are down do not count, and neither do learners.</summary>
    private string? NodeOfVoter(Shortage shortage) =>
        !IsOutdated(shortage.Tick) && core.Membership.IsVoter(shortage.Member) && core.Membership.TryGet(shortage.Member, out Member member)
            ? member.Node
            : null;

    private bool IsOutdated(long tick) => clock.Ticks - tick > 2 * clock.ElectionTicks;

    internal readonly record struct Shortage(MemberId Member, long Tick, bool IsMemoryFull, DiskRoom Disk, long DiskSince);
}

namespace Quorleans.Raft.Node;

// Followers tell the leader with each answer whether they lack memory or disk space. The leader then stops the writes that need it.
internal sealed partial class Replica
{
    private readonly List<Shortage> _shortages = [];

    /// <summary>Handles a member's answer to a request of this replica.</summary>
    internal void OnReply(RaftMessage reply)
    {
        if (reply.Kind == MessageKind.AppendEntriesReply)
        {
            long since = ShortageOf(reply.From) is { Disk: not DiskRoom.Enough } known ? known.DiskSince : _node.Ticks;
            for (int i = _shortages.Count - 1; i >= 0; i--)
                if (_shortages[i].Member == reply.From || IsOutdated(_shortages[i].Tick)) _shortages.RemoveAt(i);
            if (reply.IsMemoryFull || reply.DiskRoom != DiskRoom.Enough)
                _shortages.Add(new Shortage(reply.From, _node.Ticks, reply.IsMemoryFull, reply.DiskRoom, since));
        }

        if (reply.Kind == MessageKind.RepairReply) Repairer.Questions.OnAnswered(reply.From, reply.Sequence, reply);
        else if (reply.Kind == MessageKind.CheckupReply) OnCheckup(reply);
        else if (!Guard.Withholds(reply)) Core.Step(reply);
        Guard.OnReply(reply);
    }

    /// <summary>
    /// Adds this node's state to an answer. A follower that withholds entries for lack of memory says nothing about it: deletions would
    /// not reach it, and the group would refuse writes for good.
    /// </summary>
    private RaftMessage WithShortage(RaftMessage answer)
    {
        if (answer.Kind != MessageKind.AppendEntriesReply) return answer;
        (bool isMemoryFull, DiskRoom disk) =
            (_node.Memory.IsFull && !Budget.WithholdsEntries, IsBlockedAndFull ? DiskRoom.Blocked : DiskRoom);
        return isMemoryFull || disk != DiskRoom.Enough ? answer.WithShortage(isMemoryFull, disk) : answer;
    }

    /// <summary>The node of a voter whose memory is full.</summary>
    internal string? FindFullFollower()
    {
        foreach (Shortage shortage in _shortages)
            if (shortage.IsMemoryFull && NodeOfVoter(shortage) is { } node) return node;
        return null;
    }

    /// <summary>The node that has a shortage. Voters that are down do not count, and neither do learners.</summary>
    private string? NodeOfVoter(Shortage shortage) =>
        !IsOutdated(shortage.Tick) && Core.Membership.IsVoter(shortage.Member) && Core.Membership.TryGet(shortage.Member, out Member member)
            ? member.Node
            : null;

    /// <summary>A member's current shortage; the default value if it has none.</summary>
    private Shortage ShortageOf(MemberId id)
    {
        foreach (Shortage shortage in _shortages)
            if (shortage.Member == id && !IsOutdated(shortage.Tick)) return shortage;
        return default;
    }

    private bool IsOutdated(long tick) => _node.Ticks - tick > 2 * _node.Options.Raft.ElectionTicks;

    private readonly record struct Shortage(MemberId Member, long Tick, bool IsMemoryFull, DiskRoom Disk, long DiskSince);
}

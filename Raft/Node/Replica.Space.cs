using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// The reserve on the disks of a group with files. Deletions free space only through checkpoints and merges, which need the reserve. So the
// leader keeps clients from taking it, on its own disk and on those of its followers.
internal sealed partial class Replica
{
    // Another program may have filled the disk for a moment only.
    private const int PatienceWithoutSpaceMs = 30_000;

    private (LogIndex Applied, long Tick)? _lacksSpaceSince;

    /// <summary>Whether clients' writes would take the space that merges need. A log that reuses its segments would never notice.</summary>
    private bool LacksReserve => _diskUse.MergeReserve > 0 && _node.LacksReserve && _node.Log.MeasureSpace() < _node.Log.KeptFree;

    // It looks twice, because a deletion of files may end in between.
    private DiskRoom DiskRoom => !LacksReserve ? DiskRoom.Enough : _node.MakesSpace || !LacksReserve ? DiskRoom.Freeing : DiskRoom.Full;

    /// <summary>Whether another leader could take writes, because no other voter is short of space.</summary>
    private bool IsOnlyFullVoter => DiskRoom == DiskRoom.Full && FindFollowerWithoutReserve() is null;

    /// <summary>Whether this disk is about as full as an equal one without a reserve. Replicas differ by their dead data.</summary>
    private bool IsNearlyFull => _node.Log.MeasureSpace() < (2 * _node.Log.KeptFree) + (_diskUse.FileBytes / 16);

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
        (string Node, DiskRoom Room)? freeing = null;
        int withRoom = 1;
        foreach (MemberProgress other in Core.DescribeMembers())
        {
            if (other is not { Kind: MemberKind.Voter, IsActive: true } || other.Member.Id == Core.Self) continue;
            DiskRoom room = RoomOf(other.Member.Id);
            if (room == DiskRoom.Enough) withRoom++;
            else if (room == DiskRoom.Freeing && other.IsCaughtUp) freeing = (other.Member.Node, room);
        }

        return 2 * withRoom <= Core.Membership.Voters.Length || IsNearlyFull ? worst : freeing;
    }

    private DiskRoom RoomOf(MemberId id) => _shortages.Find(shortage => shortage.Member == id && !IsOutdated(shortage.Tick)).Disk;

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

    /// <summary>
    /// Frees the outputs of merges after a checkpoint has found no space. Only a checkpoint frees their inputs, so with both on the disk
    /// nothing would ever be freed again.
    /// </summary>
    private void UndoMerges(Exception reason)
    {
        if (_installedFiles is not null || _snapshots is not [.., { Files: { } last }] || !_disk!.UndoMerges(last)) return;
        OnMergeFailed(reason);
        OnFilesChanged();

        // Before the next merge takes the space again.
        _nextSnapshotTick = (_node.Ticks + _nextMergeTick) / 2;
    }

    /// <summary>
    /// Stops a follower that cannot catch up because its own outdated files fill the disk. Its rebuild deletes them. Until then it could
    /// not help to commit anything.
    /// </summary>
    private void StopIfOwnFilesPreventTransfer(RaftMessage chunk, Exception failure)
    {
        if (failure is not DiskFullException || _diskUse.FileBytes == 0) return;
        if (_lacksSpaceSince is not { } since || since.Applied != Core.Applied) _lacksSpaceSince = since = (Core.Applied, _node.Ticks);
        if ((_node.Ticks - since.Tick) * _node.Options.Raft.TickMilliseconds < PatienceWithoutSpaceMs || IsIndispensable) return;
        if (chunk.TotalBytes > _node.Log.MeasureSpace() + _diskUse.FileBytes) return;
        throw new DiskFullException($"{failure.Message} They fit without this replica's outdated files. {DamageRemedy}");
    }
}

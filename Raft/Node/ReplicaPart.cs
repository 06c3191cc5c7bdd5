namespace Quorleans.Raft.Node;

/// <summary>One job of a replica, with the state that only this job changes. It runs on the node's loop.</summary>
internal abstract class ReplicaPart(Replica replica, NodeLoop node)
{
    protected Replica Replica { get; } = replica;

    protected NodeLoop Node { get; } = node;

    protected RaftCore Core { get; } = replica.Core;

    /// <summary>The state machine's files; null if it has none.</summary>
    protected IDiskState? Disk { get; } = replica.Machine.Disk;

    protected GroupId Group => Replica.Group;

    protected IStateMachine Machine => Replica.Machine;

    protected ref readonly DiskUse DiskUse => ref Replica.DiskUse;
}

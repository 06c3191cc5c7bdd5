namespace Quorleans.Hosting;

/// <summary>
/// How a node sends Raft's messages of the shard controller and of the data groups. Every node receives both kinds, so the nodes of a
/// cluster may differ. The group <c>members</c> never uses grain calls, because it must work before a silo exists.
/// </summary>
public enum RaftTransport
{
    /// <summary>Calls of the replica grains. Orleans' dashboard, metrics and call filters see them.</summary>
    GrainCalls = 0,

    /// <summary>
    /// A direct connection to the peer port of each node, which is faster. Snapshots and joins are grain calls, and so are all messages
    /// while there is no connection.
    /// </summary>
    Direct = 1,
}

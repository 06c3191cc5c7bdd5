namespace Quorleans.Hosting;

/// <summary>How the settings give a process its node. It selects the path through the start.</summary>
internal enum NodeMode
{
    /// <summary>The process is a client or a silo that stores nothing.</summary>
    WithoutNode,

    /// <summary>A list of nodes has this one: <see cref="QuorleansOptions.Nodes"/>, or a cluster's file.</summary>
    Listed,

    /// <summary>The list has only other nodes. <see cref="SeedList"/> asks them; if they lack this node, it becomes Joining.</summary>
    Seeded,

    /// <summary>The node registers itself at a running cluster.</summary>
    Joining,

    /// <summary>The settings name no node. The processes of one data directory form a cluster.</summary>
    Alone,

    /// <summary>All nodes are in this process, which owns their folders and gives them the cluster's description.</summary>
    Embedded,

    /// <summary>The program opens the node, and chooses its transport and clustering.</summary>
    CallerOpened,
}

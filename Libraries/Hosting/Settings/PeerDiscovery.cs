namespace Quorleans.Hosting;

/// <summary>The source of a node's name and of its peers' addresses. <see cref="StoreDecision"/> depends on it.</summary>
internal enum PeerDiscovery
{
    /// <summary>The configuration lists this node among its peers.</summary>
    Listed,

    /// <summary>The list has only other nodes. <see cref="SeedList"/> asks them; if they lack this node, it is Joining.</summary>
    Seeded,

    /// <summary>The node registers itself at a running cluster.</summary>
    Joining,

    /// <summary>The settings name no node. The processes of one data directory form a cluster.</summary>
    Alone,
}

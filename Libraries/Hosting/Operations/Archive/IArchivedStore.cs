using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The cluster, as the archive's writer on one node sees it.</summary>
internal interface IArchivedStore
{
    /// <summary>The own node.</summary>
    string Node { get; }

    /// <summary>All nodes.</summary>
    IReadOnlyList<string> Nodes { get; }

    /// <summary>The map of shards at the last cut or command; null before the first.</summary>
    ShardMap? Map { get; }

    /// <summary>Whether the shards are in several groups, by that map.</summary>
    bool HasSeveralGroups { get; }

    /// <summary>The cluster's id, shard function and limits.</summary>
    (Guid Id, ShardFunction Shards, KeyValueLimits Limits) Cluster { get; }

    /// <summary>A Clerk for system keys, which shares no batch with the application's writes.</summary>
    IClerk Clerk { get; }

    /// <summary>The compressed bytes of changes that may wait for their upload.</summary>
    long SpoolBytes { get; }

    /// <inheritdoc cref="ArchiveObjects.ObjectBytes"/>
    int ObjectBytes { get; }

    /// <summary>Whether other silos are stopping, and may still write their last states.</summary>
    bool HasStoppingSilos { get; }

    /// <summary>Whether the cluster's version allows tails.</summary>
    bool MayHaveTails { get; }

    /// <summary>The tails of the own node's replicas, also after it has closed.</summary>
    TailStatus[] Tails { get; }

    /// <summary>The size of one group's tails for which the own node has room.</summary>
    long MostTailBytes { get; }

    /// <inheritdoc cref="Grains.Raft.TailThrottle.SetRooms"/>
    void SlowWrites(IEnumerable<(int Gid, long RoomBytes)> rooms);

    /// <summary>Whether a group of the own node has no majority left. Called after that node has closed.</summary>
    Task<bool> HasEndedMajorityAsync();

    /// <summary>Whether the own node is the one to write the archive.</summary>
    Task<bool> LeadsAsync();

    /// <summary>Asks a node for changes.</summary>
    /// <returns>The encoded answer; empty if there is none.</returns>
    Task<ReadOnlyMemory<byte>> ReadChangesAsync(string node, byte[] request);

    /// <summary>Logs a command in all groups, or in the one with a number.</summary>
    /// <returns>Whether all have applied it.</returns>
    Task<bool> SendAsync(TailCommand command, int? gid, CancellationToken cancellationToken);

    /// <summary>Takes a cut, or returns the reason why there is none. One call at a time.</summary>
    Task<(Cut? Cut, string? Problem)> TryCutAsync(CancellationToken cancellationToken);

    /// <summary>Reads the items of a new capture, in the order of shards and keys. A shard's origin precedes its items.</summary>
    /// <param name="after">The last item that an earlier capture has given; the default to read all.</param>
    /// <param name="cancellationToken">Gives up.</param>
    IAsyncEnumerable<Change> ReadItemsAsync(Change after, CancellationToken cancellationToken);
}

using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>The capture of one group, as a client knows it.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Node">The node that keeps it.</param>
/// <param name="Life">The start of the node in which it was taken. Only for coverage: a real client does not know it.</param>
/// <param name="Ticket">Its ticket.</param>
/// <param name="Shards">The shards that the group served.</param>
/// <param name="Prepared">The transactions that were prepared.</param>
/// <param name="Committed">The transactions that were committed, and not yet executed everywhere.</param>
internal sealed record CapturedPart(
    string Group, SimulatedNode Node, int Life, long Ticket, IReadOnlyList<ShardStatus> Shards, IReadOnlyList<byte[]> Prepared,
    IReadOnlyList<byte[]> Committed);

using System.ComponentModel;

namespace Quorleans.Raft.Node;

/// <summary>A client's batch of writes for one group, as a part of a request for several groups.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Incarnation">The expected incarnation, or 0 for any.</param>
/// <param name="Payload">The command; must not change any more.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct GroupBatch(string Group, long Incarnation, ReadOnlyMemory<byte> Payload);

namespace Quorleans.Raft.Node;

/// <summary>An encoded message of one group, as a part of a message for several groups.</summary>
/// <param name="Bytes">The message. It must not change any more.</param>
public readonly record struct GroupFrame(GroupId Group, byte[] Bytes);

namespace Quorleans.Raft;

/// <summary>A member of a group and its disk.</summary>
/// <param name="Id">Its id in the group.</param>
/// <param name="Node">The name of its node, such as <c>n1</c>.</param>
/// <param name="NodeId">The disk id: the random id of that node's data directory. Another disk under the same name is another member.</param>
public readonly record struct Member(MemberId Id, string Node, Guid NodeId);

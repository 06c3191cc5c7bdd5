namespace Quorleans.Raft.Node;

/// <summary>Sends a replica's requests to other members of its group. A reply, or the failure, arrives in a later turn.</summary>
internal interface IPeerSender
{
    void Send(RaftMessage request);
}

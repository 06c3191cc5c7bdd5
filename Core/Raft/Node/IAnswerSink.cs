using System.ComponentModel;

namespace Quorleans.Raft.Node;

/// <summary>Receives the answers of <see cref="RaftNode.Handle"/>, for transports that write them to a connection themselves.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IAnswerSink
{
    /// <summary>Sends an answer. Called on the node's loop, so it must not wait, nor call the node.</summary>
    /// <param name="number">The transport's number of the request.</param>
    /// <param name="answer">The encoded answer; empty if the node refuses the request.</param>
    void Answer(long number, byte[] answer);
}

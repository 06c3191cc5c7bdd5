using System.ComponentModel;

namespace Quorleans.Raft.Node;

/// <summary>The number of requests and messages that a node sent to others since its start. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TrafficStatistics
{
    private long _requests;
    private long _messages;

    /// <summary>The number of Raft requests to other nodes.</summary>
    public long Requests => Volatile.Read(ref _requests);

    /// <summary>The number of messages that carried these requests.</summary>
    public long Messages => Volatile.Read(ref _messages);

    // Called on the node's loop only.
    internal void Sent(int requests)
    {
        Volatile.Write(ref _requests, _requests + requests);
        Volatile.Write(ref _messages, _messages + 1);
    }
}

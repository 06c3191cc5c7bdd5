using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The answer to a request for changes, in the key/value store's encoding. The sender must not change the bytes.</summary>
/// <param name="answer">The encoded answer; empty if there is an error.</param>
/// <param name="error">The reason why there is no answer, or null.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.WatchReply")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchReply(byte[] answer, string? error)
{
    /// <summary>The encoded answer.</summary>
    [Id(0)]
    public byte[] Answer { get; } = answer;

    /// <summary>The reason why there is no answer, or null.</summary>
    [Id(1)]
    public string? Error { get; } = error;

    /// <summary>
    /// Identifies the history that the answer's revisions count. A new cluster, such as one that a backup is restored into, has another
    /// number, and so has a cluster after <c>recover</c>. 0 from a node whose program does not name it.
    /// </summary>
    [Id(2)]
    public long History { get; init; }

    /// <summary>The highest cluster version of the node's replicas; 0 if it is unknown.</summary>
    [Id(3)]
    public int ClusterVersion { get; init; }
}

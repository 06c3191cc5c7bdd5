using System.ComponentModel;
using Orleans.Concurrency;
using Quorleans.Raft.Node;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// The address of a node. The key is the node's name, such as <c>n2</c>. It receives calls for several replicas at once; calls for one replica go to its
/// <see cref="IRaftReplicaGrain"/>. The grain is placed on the node's silo and only forwards calls.
/// </summary>
[Alias("Quorleans.INodeGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeGrain : IGrainWithStringKey
{
    /// <summary>Replicates entries of several groups (paper §5.3). Returns when all are answered; an empty frame is a refusal.</summary>
    /// <remarks>Used only from and to nodes of earlier versions, which do not know <see cref="RaftFrame.Others"/>.</remarks>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("AppendEntries")]
    Task<RaftFrames> AppendEntries(RaftFrames request);

    /// <summary>Submits a client's batches of writes for several groups. Returns when all have an outcome, or after a short timeout with the outcomes that are known.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Submit")]
    Task<SubmitReplies> Submit(SubmitRequests request);

    /// <summary>Returns the outcome of a batch that was not complete when <see cref="Submit"/> returned. The same user can ask for it once, within ten seconds.</summary>
    /// <param name="ticket">From <see cref="SubmitReplies.Tickets"/>.</param>
    /// <returns>The answer; <see cref="OutcomeStatus.Unknown"/> if the node does not have its outcome.</returns>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Await")]
    Task<SubmitReply> Await(long ticket);

    /// <summary>Returns changes of shards that the node has, and waits until there are some.</summary>
    /// <param name="channel">A client's number for requests of which only the last one counts: an earlier one that still waits is answered at once.</param>
    /// <param name="waitMs">The time in milliseconds after which the call returns without changes, up to 20,000.</param>
    /// <param name="request">The encoded request.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.OfWatches), Alias("Watch")]
    Task<WatchReply> Watch(long channel, int waitMs, byte[] request);

    /// <summary>The node's report about itself, for the status page and the console.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("GetDetails")]
    Task<NodeDetails> GetDetails();
}

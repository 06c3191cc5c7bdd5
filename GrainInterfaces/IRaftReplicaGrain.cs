using System.ComponentModel;
using Orleans.Concurrency;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// The address of one Raft replica. The key is <c>group/node</c>, such as <c>g1/n2</c>. The grain is placed on its node's silo and forwards calls to the node's
/// <c>RaftNode</c>. A second activation is harmless, because both forward to the same one.
/// </summary>
[Alias("Quorleans.IRaftReplicaGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IRaftReplicaGrain : IGrainWithStringKey
{
    /// <summary>Asks for a vote, or with PreVote whether it would be granted (paper §5.2, dissertation §9.6).</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("RequestVote")]
    Task<RaftFrame> RequestVote(RaftFrame request);

    /// <summary>Replicates entries; without entries it is a heartbeat (paper §5.3). Returns when the entries are durable.</summary>
    /// <remarks>One call also carries the requests of other groups for the same node: see <see cref="RaftFrame.Others"/>.</remarks>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("AppendEntries")]
    Task<RaftFrame> AppendEntries(RaftFrame request);

    /// <summary>Sends one chunk of a snapshot (paper §7).</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("InstallSnapshot")]
    Task<RaftFrame> InstallSnapshot(RaftFrame request);

    /// <summary>Tells the receiver to start an election at once, for a leadership transfer (dissertation §3.10).</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("TimeoutNow")]
    Task<RaftFrame> TimeoutNow(RaftFrame request);

    /// <summary>Asks the leader for a read index on behalf of a follower (dissertation §6.4).</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadIndex")]
    Task<RaftFrame> ReadIndex(RaftFrame request);

    /// <summary>Tells the node that its disk has become a learner of the group. The node then creates an empty replica.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Join")]
    Task<RaftFrame> Join(RaftFrame request);

    /// <summary>Changes the group's configuration (paper §6). Only the leader accepts it. Returns when the change is complete.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ChangeMembership")]
    Task<MembershipReply> ChangeMembership(MembershipRequest request);

    /// <summary>Submits a client's batch of operations.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Submit")]
    Task<SubmitReply> Submit(SubmitRequest request);

    /// <summary>Notifies the group that the source of a shard move has made progress, so that its leader asks at once.</summary>
    [AlwaysInterleave, OneWay, Alias("HandoffAdvanced")]
    Task HandoffAdvanced(int shard, long move);

    /// <summary>Transfers the leadership to another node's replica (dissertation §3.10).</summary>
    /// <param name="node">The node of the next leader.</param>
    /// <returns>Null if it leads now; otherwise the error message.</returns>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("TransferLeadership")]
    Task<string?> TransferLeadership(string node);

    /// <summary>The shards of this replica, by number; empty for a group without a store.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("GetShards")]
    Task<ShardReport[]> GetShards();

    /// <summary>The replica's state, for the dashboard.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("GetState")]
    Task<ReplicaStatus> GetState();

    /// <summary>
    /// Lets new writes of the group wait until its items are captured, 1 s at most. When all groups hold, none acknowledges a write, so their captures are a consistent snapshot.
    /// </summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("HoldWrites")]
    Task<HoldReply> HoldWrites();

    /// <summary>Captures the group's items and resumes its writes.</summary>
    /// <param name="hold">From <see cref="HoldWrites"/>. Nothing is captured if the hold has ended or this replica is not the leader.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Capture")]
    Task<CaptureReply> Capture(long hold);

    /// <summary>Reads captured items. A capture that is not read for a minute is dropped.</summary>
    /// <param name="ticket">From <see cref="Capture"/>.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="after">The last key that was read; empty for the beginning.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadCapture")]
    Task<CapturePage> ReadCapture(long ticket, int shard, byte[] after);

    /// <summary>Reads a range of captured keys over several shards, or counts them.</summary>
    /// <param name="request">The range.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadCaptureRange")]
    Task<CaptureRangePage> ReadCaptureRange(CaptureRange request);

    /// <summary>Executes the prepared operations of transactions in a capture, before the first read, because another group's capture has committed them.</summary>
    /// <param name="ticket">From <see cref="Capture"/>.</param>
    /// <param name="transactions">Some of <see cref="CaptureReply.Prepared"/>.</param>
    /// <returns>False if the capture is gone, or the group does not execute the transactions within 6 s.</returns>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("CommitCapture")]
    Task<bool> CommitCapture(long ticket, byte[][] transactions);

    /// <summary>Drops a capture.</summary>
    /// <param name="ticket">From <see cref="Capture"/>.</param>
    [AlwaysInterleave, Alias("EndCapture")]
    Task EndCapture(long ticket);
}

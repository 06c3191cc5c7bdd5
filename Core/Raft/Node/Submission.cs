namespace Quorleans.Raft.Node;

/// <summary>A client's batch, until its outcome is known.</summary>
/// <param name="port">The replica that received it.</param>
/// <param name="payload">The batch.</param>
/// <param name="admission">Counts the batch, which has been admitted, until its outcome is known.</param>
/// <param name="sink">Receives the outcome.</param>
internal abstract class Submission(ReplicaPort port, ReadOnlyMemory<byte> payload, Admission admission, IOutcomeSink sink) : ReplicaEvent(port)
{
    internal ReadOnlyMemory<byte> Payload { get; } = payload;

    internal void SetResult(in Outcome outcome)
    {
        admission.Leave(Payload.Length);
        sink.Set(outcome);
    }

    internal override void Abandon(string reason) => SetResult(new Outcome(OutcomeStatus.Unavailable, default, null, default, reason));
}

/// <summary>A client's batch of writes. It is one entry of the log and has one outcome.</summary>
internal sealed class Proposal(ReplicaPort port, ReadOnlyMemory<byte> payload, LogTime notBefore, bool isUrgent, IOutcomeSink sink) : Submission(port, payload, port.Writes, sink)
{
    internal LogTime NotBefore { get; } = notBefore;

    internal bool IsUrgent { get; } = isUrgent;

    /// <summary>Whether the <see cref="WritePrefetcher"/> has read its keys.</summary>
    internal bool IsProbed { get; set; }

    /// <summary>The node's tick at which the leader appended it.</summary>
    internal long TakenAt { get; set; }

    /// <summary>The index of its entry. Another leader may replace that entry, so only index and <see cref="Term"/> together identify it.</summary>
    internal LogIndex Index { get; set; }

    internal Term Term { get; set; }

    internal override void Run(Replica replica)
    {
        try
        {
            replica.Propose(this);
        }
        catch (Exception e) when (Index == LogIndex.Zero)
        {
            // The replica stops and answers the proposals that it knows. It does not know this one yet.
            SetResult(new Outcome(OutcomeStatus.Unknown, default, null, default, $"The replica failed: {e.Message}"));
            throw;
        }
    }
}

/// <summary>A client's batch of reads.</summary>
internal sealed class Query(ReplicaPort port, ReadOnlyMemory<byte> payload, bool onFollower, bool isUrgent, IOutcomeSink sink) : Submission(port, payload, port.Reads, sink)
{
    /// <summary>Whether a follower may answer, with a read index that it gets from the leader.</summary>
    internal bool OnFollower { get; } = onFollower;

    internal bool IsUrgent { get; } = isUrgent;

    /// <summary>The follower beside the client, or null.</summary>
    internal ReadWitness? Witness { get; init; }

    internal override void Run(Replica replica) => replica.Ask(this);
}

/// <summary>Receives a batch's outcome, once.</summary>
internal interface IOutcomeSink
{
    void Set(in Outcome outcome);
}

/// <summary>The outcome of a batch that was submitted alone.</summary>
internal sealed class OutcomeSource(TaskCreationOptions completion) : TaskCompletionSource<Outcome>(completion), IOutcomeSink
{
    void IOutcomeSink.Set(in Outcome outcome) => SetResult(outcome);
}

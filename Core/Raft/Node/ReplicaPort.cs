namespace Quorleans.Raft.Node;

/// <summary>
/// The part of a replica that any thread may use: its identity, and the admission of clients' batches. Only the node's loop uses the rest,
/// <see cref="Replica"/>.
/// </summary>
internal abstract class ReplicaPort
{
    private readonly IStateMachine _machine;
    private ReplicaState? _lastState;
    private volatile ReadWitness? _witness;
    private int _retryAfterMs = 10;

    private protected ReplicaPort(RaftNodeOptions options, GroupId group, MemberId self, IStateMachine machine, Admission node)
    {
        (Group, Self, _machine) = (group, self, machine);
        Writes = new Admission(options.Raft.MaxPendingEntries, options.Raft.MaxPendingBytes, node);
        Reads = new Admission(options.Raft.MaxPendingReads, options.Raft.MaxPendingBytes, node);
    }

    internal GroupId Group { get; }

    /// <summary>This node's member id in the group.</summary>
    internal MemberId Self { get; }

    /// <summary>Clients' batches of writes that wait for the loop or for their outcome.</summary>
    internal Admission Writes { get; }

    /// <summary>Clients' batches of reads that wait for the loop or for their outcome.</summary>
    internal Admission Reads { get; }

    /// <summary>The pause before a refused client's next attempt, in milliseconds.</summary>
    internal int RetryAfterMs
    {
        get => Volatile.Read(ref _retryAfterMs);
        private protected set => Volatile.Write(ref _retryAfterMs, value);
    }

    /// <summary>The state when the node stopped; null while it runs.</summary>
    internal ReplicaState? LastState
    {
        get => Volatile.Read(ref _lastState);
        set => Volatile.Write(ref _lastState, value);
    }

    /// <summary>This follower's current term; null unless it runs and follows a leader.</summary>
    internal ReadWitness? Witness
    {
        get => _witness;
        private protected set => _witness = value;
    }

    /// <summary>Checks a client's batch. The time is proportional to its size, so the client's thread does it.</summary>
    internal string? Validate(ReadOnlyMemory<byte> payload, bool isQuery) => _machine.Validate(payload, isQuery);
}

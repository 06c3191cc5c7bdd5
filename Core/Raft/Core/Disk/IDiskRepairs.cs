namespace Quorleans.Raft;

/// <summary>The damaged parts of an <see cref="IDiskState"/>. The loop calls all members, except those that say otherwise.</summary>
internal interface IDiskRepairs
{
    /// <summary>Whether the group's cluster version lets replicas ask each other for copies.</summary>
    bool MayAskPeers { get; }

    /// <summary>The parts of the current state that have damaged files, with the first error of each.</summary>
    IReadOnlyList<(int Part, Exception Reason)> FindDamaged();

    /// <summary>Whether a read has failed because of damage. Thread-safe.</summary>
    bool IsDamage(Exception failure);

    /// <summary>The text from <see cref="IRepair.DeclareLost"/> for a failed read, or null. Thread-safe.</summary>
    string? LossOf(Exception failure);

    /// <summary>Whether the current state still uses the file in which a read has met damage.</summary>
    bool IsCurrent(Exception damage);

    /// <summary>Makes long work begin anew that may read replaced files.</summary>
    void RestartReaders();

    /// <summary>Begins to write a damaged part again.</summary>
    /// <param name="part">The part.</param>
    /// <param name="acceptsLoss">Whether to drop what is missing. This changes the state, of which all must be in a checkpoint.</param>
    IRepair Begin(int part, bool acceptsLoss);

    /// <summary>Prepares the answer to another replica's <see cref="IRepair.Question"/>.</summary>
    /// <returns>The read, which another thread must call once; null if the question is malformed.</returns>
    Func<byte[]>? Answer(ReadOnlyMemory<byte> question);

    /// <summary>Keeps the files of a manifest that cannot be read, until another state replaces them. Called at the start.</summary>
    void KeepOrphans();

    /// <summary>Deletes these files.</summary>
    void DropOrphans();
}

/// <summary>One attempt to repair a part. It is disposed on the loop, between its steps.</summary>
internal interface IRepair : IDisposable
{
    /// <summary>The request to send to the other replicas before the next step, or null.</summary>
    byte[]? Question { get; }

    /// <summary>Null while steps remain.</summary>
    RepairResult? Result { get; }

    /// <summary>The keys that this replica could not read itself.</summary>
    IReadOnlyList<LostRange> Holes { get; }

    /// <summary>Prepares the next step, for another thread.</summary>
    /// <param name="answers">The answers to the question, first that of the replica which has applied most.</param>
    Action<CancellationToken> Step(IReadOnlyList<ReadOnlyMemory<byte>> answers);

    /// <summary>Replaces the part's files after <see cref="RepairResult.Written"/>. The next checkpoint makes that durable.</summary>
    /// <returns>False if the state has other files by now.</returns>
    bool Complete();

    /// <summary>Sets the error text for reads that meet the part's damage.</summary>
    void DeclareLost(string text);
}

/// <summary>The end of an <see cref="IRepair"/>.</summary>
internal enum RepairResult
{
    Written,

    /// <summary>The copies belong to other positions of the log. A later attempt may succeed.</summary>
    Mismatch,

    /// <summary>None of the replicas that answered can read some of the keys.</summary>
    NoCopy,

    /// <summary>All blocks are intact, but their items are wrong.</summary>
    Inconsistent,
}

/// <summary>A range of a shard's keys, of which some cannot be read.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="From">The lower bound.</param>
/// <param name="To">The upper bound, exclusive.</param>
internal sealed record LostRange(int Shard, byte[] From, byte[] To);

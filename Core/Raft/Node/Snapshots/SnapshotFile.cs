namespace Quorleans.Raft.Node;

/// <summary>A snapshot's file.</summary>
/// <param name="Index">The last entry that the snapshot covers.</param>
/// <param name="Name">The name of the file.</param>
/// <param name="Files">The snapshot's reference to the files that it names; null if it contains the whole state.</param>
internal sealed record SnapshotFile(LogIndex Index, string Name, ISnapshotFiles? Files)
{
    /// <summary>The log no longer refers to the file once this batch is durable; null for the newest snapshot.</summary>
    internal long? ReplacedBy { get; set; }

    /// <summary>Whether the whole file was checked since it was last sent completely.</summary>
    internal bool IsVerified { get; set; }
}

/// <summary>Another member's snapshot that is durable here, and ready to be installed.</summary>
/// <param name="File">The name of its file.</param>
/// <param name="Bytes">The length of the file.</param>
/// <param name="State">The state for <see cref="IStateMachine.Install"/>.</param>
internal sealed record LoadedSnapshot(string File, long Bytes, object State);

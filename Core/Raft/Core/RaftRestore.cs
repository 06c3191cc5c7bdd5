using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>The content of a member's disk from which its core is created.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RaftRestore
{
    /// <summary>Term, vote and last known commit index.</summary>
    public HardState HardState { get; init; }

    /// <summary>The group's first configuration.</summary>
    public required Membership InitialMembership { get; init; }

    /// <summary>The newest snapshot, already loaded into the state machine; or null.</summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>The entries after the snapshot, without gaps; all of them durable.</summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];
}

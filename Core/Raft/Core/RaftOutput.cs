using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>
/// The work that a core requests by <see cref="RaftCore.TakeOutput"/>. A driver reuses one instance; it is valid until the next call of the core.
/// Order: first pass <see cref="Restore"/>, <see cref="HardState"/> and the entries to the log as one unit, in the order of the outputs;
/// then send <see cref="Messages"/> (messages that must wait for durability come in a later output); then apply; then answer reads.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftOutput
{
    /// <summary>Identifies the writes of this output, or null if there are none.</summary>
    public DurabilityToken? Token { get; internal set; }

    /// <summary>A snapshot that replaces log and state up to its index, before the entries are written; or null.</summary>
    public SnapshotMetadata? Restore { get; internal set; }

    /// <summary>Whether the log keeps the entries after the snapshot in <see cref="Restore"/>.</summary>
    public bool RestoreKeepsLog { get; internal set; }

    /// <summary>The hard state to write, or null if it has not changed.</summary>
    public HardState? HardState { get; internal set; }

    /// <summary>The first of <see cref="RaftCore.Log"/>'s entries to write. They replace all entries from this index on.</summary>
    public LogIndex AppendFrom { get; internal set; }

    /// <summary>The last entry to write; below <see cref="AppendFrom"/> if there is none.</summary>
    public LogIndex AppendTo { get; internal set; }

    /// <summary>Messages to send now, in no particular order.</summary>
    public List<RaftMessage> Messages { get; } = [];

    /// <summary>Received chunks of a snapshot, in order. Answer each with <see cref="RaftCore.OnSnapshotChunk"/>.</summary>
    public List<RaftMessage> Chunks { get; } = [];

    /// <summary>The first entry to apply.</summary>
    public LogIndex ApplyFrom { get; internal set; }

    /// <summary>The last entry to apply; below <see cref="ApplyFrom"/> if there is none. Answer with <see cref="RaftCore.OnApplied"/>.</summary>
    public LogIndex ApplyTo { get; internal set; }

    /// <summary>Completed read requests.</summary>
    public List<ReadState> Reads { get; } = [];

    /// <summary>Whether role, term or leader changed since the last output.</summary>
    public bool RoleChanged { get; internal set; }

    internal void Clear()
    {
        Token = null;
        Restore = null;
        RestoreKeepsLog = false;
        HardState = null;
        (AppendFrom, AppendTo) = (new LogIndex(1), LogIndex.Zero);
        (ApplyFrom, ApplyTo) = (new LogIndex(1), LogIndex.Zero);
        Messages.Clear();
        Chunks.Clear();
        Reads.Clear();
        RoleChanged = false;
    }
}

namespace Quorleans.Raft;

/// <summary>One entry of a group's log. Immutable: the payload's memory must never be written again.</summary>
/// <param name="Index">Its position in the log.</param>
/// <param name="Term">The term of the leader that created it.</param>
/// <param name="Kind">Its purpose.</param>
/// <param name="Time">The log time at which the leader created it; never below that of an earlier entry.</param>
/// <param name="Payload">The command, or the encoded <see cref="Membership"/>; empty for a no-op.</param>
public readonly record struct LogEntry(LogIndex Index, Term Term, EntryKind Kind, LogTime Time, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The bytes that an entry counts in byte limits in addition to its payload.</summary>
    public const int Overhead = 32;

    /// <summary>The bytes that the entry counts in byte limits.</summary>
    public int Size => Payload.Length + Overhead;

    /// <inheritdoc/>
    public override string ToString() => $"{Index}:{Kind}@{Term}";
}

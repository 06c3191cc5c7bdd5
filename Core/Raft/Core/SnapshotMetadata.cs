using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>The metadata of a snapshot, which replaces the log up to <see cref="Index"/> (paper §7).</summary>
/// <param name="Index">The last index that it contains.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="Time">That entry's log time.</param>
/// <param name="Membership">The latest configuration at or before <paramref name="Index"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SnapshotMetadata(LogIndex Index, Term Term, LogTime Time, Membership Membership);

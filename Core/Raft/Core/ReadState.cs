using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>The result of a read request.</summary>
/// <param name="Context">The number that the driver passed to <see cref="RaftCore.RequestRead"/>.</param>
/// <param name="Confirmed">Whether the read may continue. If false, the leadership was lost, and another member must be asked.</param>
/// <param name="Index">The read index: read the state when this entry is applied.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReadState(long Context, bool Confirmed, LogIndex Index);

using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>
/// Identifies the writes that one <see cref="RaftOutput"/> requested. The driver passes it to <see cref="RaftCore.OnAppended"/>, in order,
/// when all of them are durable.
/// </summary>
/// <remarks>
/// The version decides, not the index. Suppose that entry 5 is appended with term 2, then with term 3, then with term 2 again. Index and term are the same for the
/// first and the third write, but only the third makes the current entry durable (the ABA problem of etcd-io/raft).
/// </remarks>
/// <param name="Term">The term when the output was taken.</param>
/// <param name="Index">The last log index when the output was taken.</param>
/// <param name="Version">The number of the output, ascending by one.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct DurabilityToken(Term Term, LogIndex Index, long Version);

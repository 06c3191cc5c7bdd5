using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>The state that a member must never lose (paper, figure 2), and the commit index, which it may.</summary>
/// <param name="Term">The latest term seen.</param>
/// <param name="Vote">The member that got the vote in that term, or none.</param>
/// <param name="Commit">The highest index known to be committed. After a restart it only saves work; safety does not depend on it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HardState(Term Term, MemberId Vote, LogIndex Commit);

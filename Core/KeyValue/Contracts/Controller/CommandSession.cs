using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Lets a command be executed exactly once, by the same rules as <see cref="WriteOperation"/>. Reports of groups have none, because the ids in them make
/// them idempotent.
/// </summary>
/// <param name="Client">The sender; none: no session.</param>
/// <param name="Sequence">The client's number for the command, from 1 on, the same in every retry.</param>
/// <param name="Floor">All commands of the client up to this number are acknowledged. Below <paramref name="Sequence"/>.</param>
/// <param name="DeadlineMs">The last log time of the controller's group, in milliseconds, at which it may be applied, the same in every retry. 0: none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct CommandSession(ClientId Client, long Sequence, long Floor = 0, long DeadlineMs = 0)
{
    /// <summary>Whether there is no session.</summary>
    public bool IsNone => Client.IsNone;
}

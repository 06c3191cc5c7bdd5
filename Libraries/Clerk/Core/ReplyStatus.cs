using System.ComponentModel;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>The former name of <see cref="OutcomeStatus"/> in the client.</summary>
[Obsolete("Use OutcomeStatus.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReplyStatus
{
    /// <inheritdoc cref="OutcomeStatus.Ok"/>
    public const OutcomeStatus Ok = OutcomeStatus.Ok;

    /// <inheritdoc cref="OutcomeStatus.NotLeader"/>
    public const OutcomeStatus NotLeader = OutcomeStatus.NotLeader;

    /// <inheritdoc cref="OutcomeStatus.Busy"/>
    public const OutcomeStatus Busy = OutcomeStatus.Busy;

    /// <inheritdoc cref="OutcomeStatus.Invalid"/>
    public const OutcomeStatus Invalid = OutcomeStatus.Invalid;

    /// <inheritdoc cref="OutcomeStatus.Unknown"/>
    public const OutcomeStatus Unknown = OutcomeStatus.Unknown;

    /// <inheritdoc cref="OutcomeStatus.Unavailable"/>
    public const OutcomeStatus Unavailable = OutcomeStatus.Unavailable;

    /// <inheritdoc cref="OutcomeStatus.DiskFull"/>
    public const OutcomeStatus DiskFull = OutcomeStatus.DiskFull;
}

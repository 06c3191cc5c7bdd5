using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>The meaning of a reply without results.</summary>
/// <param name="Cause">Decides whether and how the operations are sent again.</param>
/// <param name="ProvesNoEffect">Whether the attempt was not executed. Otherwise it stays open, and its writes may have happened.</param>
internal readonly record struct Rejection(RejectionCause Cause, bool ProvesNoEffect)
{
    /// <summary>Classifies a reply whose status is not <see cref="OutcomeStatus.Ok"/>.</summary>
    public static Rejection Of(ClerkAttempt attempt, in ClerkReply reply)
    {
        // A refused one-phase commit may be repeated in two phases, so the refusal of a second copy must not hide the first.
        bool isOnePhase = GroupTransaction.MayBeIn(attempt.Payload);
        bool mayHideCommit = isOnePhase && reply.MayBeCopy;
        bool provesNoEffect = reply.Status != OutcomeStatus.Unknown && !mayHideCommit;
        return new Rejection(CauseOf(attempt, reply, isOnePhase), provesNoEffect);
    }

    private static RejectionCause CauseOf(ClerkAttempt attempt, in ClerkReply reply, bool isOnePhase) => reply.Status switch
    {
        OutcomeStatus.Busy => RejectionCause.Overloaded,
        OutcomeStatus.DiskFull when attempt.Kind == AttemptKind.Write =>
            MemoryRefusal.Is(reply.Error) ? RejectionCause.MemoryFull : RejectionCause.DiskFull,
        OutcomeStatus.Invalid when attempt.Count == 0 && reply.IsForbidden => RejectionCause.UserRefused,

        // The home shard has moved to a group that is about to raise its version. Only its session knows the outcome.
        OutcomeStatus.Invalid when isOnePhase && ClusterFormats.IsRefusal(reply.Error) => RejectionCause.CannotServe,
        OutcomeStatus.Invalid when attempt.Count > 0 => RejectionCause.InvalidOperation,
        _ => RejectionCause.CannotServe,
    };
}

/// <summary>The reason why a replica has returned no results for an attempt.</summary>
internal enum RejectionCause
{
    /// <summary>The replica is not the leader, or not ready. Another replica or a later attempt may succeed.</summary>
    CannotServe,

    /// <summary>The group has too much work.</summary>
    Overloaded,

    /// <summary>The replica has no memory for writes that add data.</summary>
    MemoryFull,

    /// <summary>The replica has no disk space for writes other than deletions.</summary>
    DiskFull,

    /// <summary>The cluster refuses even this user's probes, so the Clerk cannot find a leader.</summary>
    UserRefused,

    /// <summary>At least one operation is invalid or needs lost data. The reply does not say which.</summary>
    InvalidOperation,
}

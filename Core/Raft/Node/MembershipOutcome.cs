namespace Quorleans.Raft.Node;

/// <summary>The result of a change of the configuration.</summary>
/// <param name="Status">Whether the change was begun, or the reason for a refusal; null if this node has no running replica of the group.</param>
/// <param name="IsDone">Whether the change is committed and the configuration is no longer joint. If a change was begun and is not done, the
/// leadership was lost meanwhile. The next leader completes or drops the change: read the configuration again.</param>
/// <param name="Leader">The leader's node as far as this replica knows, or null.</param>
/// <param name="Membership">The configuration in force here, or null.</param>
/// <param name="Error">The reason for a refusal; for a forced change, its cost.</param>
public sealed record MembershipOutcome(MembershipChangeStatus? Status, bool IsDone, string? Leader, Membership? Membership, string? Error);

/// <summary>A requested change of configuration, until it is committed or lost.</summary>
internal sealed class PendingChange(ReplicaPort port, MembershipChange change, TaskCreationOptions completion) : ReplicaEvent(port)
{
    private readonly TaskCompletionSource<MembershipOutcome> _outcome = new(completion);

    internal Task<MembershipOutcome> Outcome => _outcome.Task;

    internal MembershipChange Change { get; } = change;

    /// <summary>The index of its entry.</summary>
    internal LogIndex Index { get; set; }

    internal Term Term { get; set; }

    /// <summary>The cost of a forced change.</summary>
    internal string? Warning { get; set; }

    internal void SetOutcome(MembershipOutcome outcome) => _outcome.TrySetResult(outcome);

    internal override void Run(Replica replica)
    {
        try
        {
            replica.Begin(this);
        }
        catch (Exception e)
        {
            Abandon($"The replica failed: {e.Message}");
            throw;
        }
    }

    internal override void Abandon(string reason) => SetOutcome(new MembershipOutcome(null, IsDone: false, null, null, reason));
}

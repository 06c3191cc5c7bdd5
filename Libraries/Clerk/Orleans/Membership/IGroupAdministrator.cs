using System.ComponentModel;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>
/// Changes the nodes on which a group has its replicas, while it serves. Each call names the desired result and continues from the current state. If it is interrupted because the
/// caller or the leader fails, the group still works, at most with one learner too many. The same call again completes the change.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IGroupAdministrator
{
    /// <summary>The group as its leader sees it, with all <see cref="ReplicaStatus.Members"/>.</summary>
    /// <param name="group">The group's name, such as <c>g1</c>.</param>
    /// <param name="cancellationToken">Cancels the wait for a leader.</param>
    /// <exception cref="MembershipException">There is no leader, or no answer.</exception>
    Task<ReplicaStatus> GetMembersAsync(string group, CancellationToken cancellationToken = default);

    /// <summary>Gives a node a replica with a vote: adds it as a learner, waits until it has caught up, and promotes it.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="node">The node, which must be up.</param>
    /// <param name="options">The options.</param>
    /// <param name="cancellationToken">Cancels the wait; completed steps remain.</param>
    /// <exception cref="MembershipException">The change was refused or made no progress; the message names the remedy.</exception>
    Task AddReplicaAsync(string group, string node, MembershipOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Removes a node's replica, also the leader's, and also if the node is dead. The node deletes its data.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="node">The node.</param>
    /// <param name="options">The options.</param>
    /// <param name="cancellationToken">Cancels the wait; completed steps remain.</param>
    /// <exception cref="MembershipException">The change was refused or made no progress; the message names the remedy.</exception>
    Task RemoveReplicaAsync(string group, string node, MembershipOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Replaces one node's replica, which may be dead, by another node's. The new replica catches up first. Then one step promotes it and removes the old one, so the number of voters
    /// never drops. If both names are equal, the node's new disk replaces its old one.
    /// </summary>
    /// <param name="group">The group's name.</param>
    /// <param name="oldNode">The node that loses its replica.</param>
    /// <param name="newNode">The node that gets one, which must be up.</param>
    /// <param name="options">The options.</param>
    /// <param name="cancellationToken">Cancels the wait; completed steps remain.</param>
    /// <exception cref="MembershipException">The change was refused or made no progress; the message names the remedy.</exception>
    Task ReplaceReplicaAsync(string group, string oldNode, string newNode, MembershipOptions? options = null, CancellationToken cancellationToken = default);
}

/// <summary>Options for a change of a group's members.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipOptions
{
    /// <summary>Whether to continue even if the group then has no live quorum, or if a learner is behind. The cost is reported as a warning.</summary>
    public bool Force { get; init; }

    /// <summary>The time without progress after which the call gives up. Default: 30 s. The transfer of a large snapshot counts as progress.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The earlier name of <see cref="Timeout"/>.</summary>
    [Obsolete($"Use {nameof(Timeout)}.")]
    public TimeSpan Patience
    {
        get => Timeout;
        init => Timeout = value;
    }

    /// <summary>Called for each step and while a learner catches up, on any thread.</summary>
    public Action<MembershipProgress>? Progress { get; init; }
}

/// <summary>The steps of a change of members.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MembershipStep
{
    /// <summary>A learner is added.</summary>
    Adding,

    /// <summary>The learner receives the log or a snapshot.</summary>
    CatchingUp,

    /// <summary>Voters are promoted and removed.</summary>
    Changing,

    /// <summary>The call waits for a leader, or for an earlier change.</summary>
    Waiting,

    /// <summary>The change is complete.</summary>
    Done,

    /// <summary>The cost of a forced change.</summary>
    Warning,
}

/// <summary>The progress of a change of members.</summary>
/// <param name="Step">The current step.</param>
/// <param name="Text">A description of the step.</param>
/// <param name="Match">The number of entries that the learner has.</param>
/// <param name="Last">The number of entries in the log.</param>
/// <param name="SnapshotBytes">The bytes of a snapshot that the learner has received so far; -1 if none is being sent.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipProgress(MembershipStep Step, string Text, long Match = 0, long Last = 0, long SnapshotBytes = -1);

/// <summary>A change of members was refused or made no progress.</summary>
[GenerateSerializer, Alias("Quorleans.MembershipException")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MembershipException : Exception
{
    /// <summary>Creates the exception.</summary>
    public MembershipException() { }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The cause and the remedy.</param>
    public MembershipException(string message) : base(message) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The cause and the remedy.</param>
    /// <param name="innerException">The exception that caused it.</param>
    public MembershipException(string message, Exception innerException) : base(message, innerException) { }

    /// <summary>Whether <see cref="MembershipOptions.Force"/> would make the change possible.</summary>
    [Id(0)]
    public bool CanBeForced { get; init; }
}

using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The answers of a cluster's nodes at one time. They are the input of <see cref="ClusterAssessment"/>.</summary>
internal sealed record ClusterReports
{
    /// <summary>The node whose clock the other clocks are compared with.</summary>
    public required string Node { get; init; }

    /// <summary>That node's wall clock, in milliseconds since 1970.</summary>
    public long ClockMs { get; init; }

    /// <summary>The nodes. Their replicas are in <see cref="Replicas"/>.</summary>
    public IReadOnlyList<NodeOverview> Nodes { get; init; } = [];

    /// <summary>The replicas that answered. A member's node that has no replica of the group answers, too, and names its disk.</summary>
    public IReadOnlyList<ReplicaStatus> Replicas { get; init; } = [];

    /// <summary>The map of shards, and whether the shard controller answered.</summary>
    public ControllerReport Controller { get; init; }

    /// <summary>The last error of each question that got no answer.</summary>
    public IReadOnlyList<FailedCall> Failures { get; init; } = [];
}

/// <summary>The result of a query to the shard controller.</summary>
/// <param name="Map">The controller's map. If it did not answer, the last known map, or null.</param>
/// <param name="Answers">Whether it answered.</param>
internal readonly record struct ControllerReport(ShardMap? Map, bool Answers);

/// <summary>A question that a node did not answer.</summary>
/// <param name="Node">The node.</param>
/// <param name="Group">The group that the question was about; null for the node as a whole.</param>
/// <param name="Error">The error message.</param>
internal sealed record FailedCall(string Node, string? Group, string Error)
{
    /// <summary>The error for a node that Orleans does not list as active.</summary>
    public const string NotInCluster = "its silo is not in the cluster";

    /// <summary>The error for a node that has not answered in time.</summary>
    public const string TooLate = "no answer in time";

    /// <summary>Describes an exception as <see cref="CallFailure"/> does, except for the two errors that callers compare.</summary>
    public static FailedCall Of(string node, string? group, Exception error) => new(node, group, error switch
    {
        NodeUnavailableException => NotInCluster,
        TimeoutException => TooLate,
        _ => CallFailure.Describe(error),
    });
}

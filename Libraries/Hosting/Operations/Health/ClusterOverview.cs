using System.ComponentModel;
using System.Text.Json.Serialization;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Hosting;

/// <summary>The state of the whole cluster, as one node has collected it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClusterOverview
{
    /// <summary>The node that was asked.</summary>
    public required string Node { get; init; }

    /// <summary>The cluster's name; null for an embedded cluster.</summary>
    public string? Cluster { get; init; }

    /// <summary>The node's wall clock, in milliseconds since 1970.</summary>
    public long ClockMs { get; init; }

    /// <summary>The nodes, by name.</summary>
    public IReadOnlyList<NodeOverview> Nodes { get; init; } = [];

    /// <summary>The groups: <c>members</c>, <c>ctl</c>, then the others by number.</summary>
    public IReadOnlyList<GroupOverview> Groups { get; init; } = [];

    /// <summary>The number of shards; 0 if the shard controller does not answer.</summary>
    public int Shards { get; init; }

    /// <summary>The shards that are moving or will move. The list is empty while the shard controller does not answer.</summary>
    public IReadOnlyList<MoveOverview> Moves { get; init; } = [];

    /// <summary>Whether <see cref="Moves"/> is empty only because the shard controller does not answer.</summary>
    [JsonInclude]
    internal bool AreMovesUnknown => Shards == 0;

    /// <summary>The newest MapReduce jobs; null when their coordinator does not answer.</summary>
    public IReadOnlyList<JobView>? Jobs { get; init; }

    /// <summary>The current alarms.</summary>
    public IReadOnlyList<ClusterAlarm> Alarms { get; init; } = [];

    /// <summary>The summary of the alarms. A reader of the JSON computes its own.</summary>
    [JsonInclude]
    internal ClusterVerdict Verdict => ClusterVerdict.Of(this);

    /// <summary>The shards, by the last known map if the shard controller does not answer.</summary>
    [JsonInclude]
    internal IReadOnlyList<ShardOverview> ShardMap { get; init; } = [];

    /// <summary>The autopilot's state, with its plan if its planner has answered; null if no node reports one.</summary>
    [JsonInclude]
    internal AutopilotStatus? Autopilot { get; init; }

    /// <summary>Whether the autopilot repairs the cluster, so that an operator need not.</summary>
    internal bool IsPiloted => Autopilot is { State: AutopilotStatus.On };

    /// <summary>The <see cref="ClusterAssessment.Version"/> of the program that made it; 0 for programs that have none.</summary>
    [JsonInclude]
    internal int AssessmentVersion { get; init; }

    /// <summary>Whether an application serves the page. It has none of the other pages of the program <c>Quorleans.Silo</c>.</summary>
    [JsonInclude]
    internal bool IsOfApplication { get; init; }

    /// <summary>Whether the process runs no jobs, and so has not asked for <see cref="Jobs"/>.</summary>
    [JsonInclude]
    internal bool OmitsJobs { get; init; }

    /// <summary>Whether the cluster needs a group. While the controller does not answer, any group may own shards.</summary>
    internal bool Needs(GroupOverview group) => group.Shards > 0 || Shards == 0 || !GroupNames.TryParse(group.Name, out _);
}

/// <summary>A node.</summary>
/// <param name="Name">Its name.</param>
/// <param name="State">A <see cref="NodeState"/> by name, or <c>Unreachable</c>.</param>
/// <param name="Address">The address of its pages; null if unknown here.</param>
/// <param name="Detail">More about its state; null if there is none.</param>
/// <param name="Details">The node's own report; null if it does not answer.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeOverview(string Name, string State, string? Address, string? Detail, NodeDetails? Details)
{
    /// <summary>The time since which other nodes have missed it; null if it runs, or if none of them knows.</summary>
    [JsonInclude]
    internal long? DownSinceMs { get; init; }

    /// <summary>Whether it answers.</summary>
    internal bool IsRunning => State == nameof(NodeState.Running);
}

/// <summary>A Raft group.</summary>
/// <param name="Name">Its name, such as <c>g1</c>.</param>
/// <param name="Leader">The leader's node; null if unknown.</param>
/// <param name="Term">The highest term that a replica knows.</param>
/// <param name="Shards">The number of its shards.</param>
/// <param name="Replicas">Its replicas, by node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record GroupOverview(string Name, string? Leader, long Term, int Shards, IReadOnlyList<ReplicaOverview> Replicas)
{
    /// <summary>Whether its leader is changing its members.</summary>
    [JsonInclude]
    internal bool IsChanging { get; init; }

    /// <summary>The links of its leader that are down; empty if no leader answers.</summary>
    [JsonInclude]
    internal IReadOnlyList<DownLink> DownLinks { get; init; } = [];

    /// <summary>The voters of its configuration, whether they work or not.</summary>
    internal IEnumerable<ReplicaOverview> Voters => Replicas.Where(static replica => replica.HasVote);

    /// <summary>The voters that count for a majority now.</summary>
    internal IEnumerable<ReplicaOverview> WorkingVoters => Voters.Where(static voter => voter.Fault == ReplicaFault.None);

    /// <summary>The number of votes that it needs.</summary>
    internal int Majority => (Voters.Count() / 2) + 1;

    /// <summary>Its replica on a node, or null.</summary>
    internal ReplicaOverview? Find(string node) => Replicas.FirstOrDefault(replica => replica.Node == node);
}

/// <summary>A replica.</summary>
/// <param name="Node">Its node.</param>
/// <param name="State">As in <see cref="ReplicaStatus.State"/>, or <c>Unreachable</c>.</param>
/// <param name="Role">As in <see cref="ReplicaStatus.Role"/>; <c>Voter</c> if a voter reports none; empty if it is no member.</param>
/// <param name="Lag">The number of committed entries that it has not applied; 0 if unknown.</param>
/// <param name="Keys">The number of its keys.</param>
/// <param name="LogBytes">The size of its log.</param>
/// <param name="Detail">More about its state, or null.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReplicaOverview(string Node, string State, string Role, long Lag, long Keys, long LogBytes, string? Detail)
{
    /// <summary>The <see cref="State"/> of a replica or a node that does not answer.</summary>
    internal const string Unreachable = "Unreachable";

    /// <summary>The <see cref="Role"/> of a voter that reports none.</summary>
    internal const string Voter = "Voter";

    private const long LargestLag = 10_000;

    /// <summary>Its term and its log; null if it does not answer.</summary>
    [JsonInclude]
    internal RaftOverview? Raft { get; init; }

    /// <summary>The index up to which the leader knows that their logs are equal; null if no leader answers.</summary>
    [JsonInclude]
    internal long? MatchIndex { get; init; }

    /// <summary>The bytes that it has received of a snapshot in transit; otherwise null.</summary>
    [JsonInclude]
    internal long? SnapshotBytes { get; init; }

    /// <summary>Whether the vote of its node belongs to an earlier disk.</summary>
    [JsonInclude]
    internal bool HasLostVote { get; init; }

    /// <summary>The keys and grains that no replica can read, or null.</summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? LostKeys { get; init; }

    /// <summary>Whether it knows no leader, although its group has one.</summary>
    [JsonInclude]
    internal bool IsCutOff { get; init; }

    /// <summary>See <see cref="ReplicaStatus.DiskDelayMs"/>.</summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal int DiskDelayMs { get; init; }

    /// <summary>Whether its node's disk hangs.</summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool DiskHangs { get; init; }

    /// <summary>Whether its leader sends it a snapshot.</summary>
    [JsonInclude]
    internal bool LoadsSnapshot { get; init; }

    /// <summary>Whether its leader would not promote it at this moment. Load causes this for moments, so it is no fault.</summary>
    [JsonInclude]
    internal bool IsTrailing { get; init; }

    /// <summary><see cref="State"/> as a value.</summary>
    internal ReplicaCondition Condition => ReplicaStatus.ConditionOf(State);

    /// <summary>Whether its group's configuration has a voter on its node.</summary>
    internal bool HasVote => HasLostVote || Role is not ("" or ReplicaStatus.Learner);

    /// <summary>The reason why it does not count for a majority.</summary>
    internal ReplicaFault Fault => Condition switch
    {
        _ when State == Unreachable => ReplicaFault.Unreachable,
        ReplicaCondition.Stopped => ReplicaFault.Unreachable,
        ReplicaCondition.Failed or ReplicaCondition.Corrupt => ReplicaFault.Failed,
        _ when HasLostVote => ReplicaFault.LostVote,
        ReplicaCondition.NotMember => ReplicaFault.Missing,
        _ when DiskHangs => ReplicaFault.HungDisk,
        _ when LoadsSnapshot || Lag > LargestLag => ReplicaFault.Behind,
        _ => IsCutOff ? ReplicaFault.CutOff : ReplicaFault.None,
    };
}

/// <summary>A shard that moves to another group.</summary>
/// <param name="Shard">The shard's number.</param>
/// <param name="From">The current owner; null if there is none.</param>
/// <param name="To">The next owner.</param>
/// <param name="Begun">Whether the move has begun; otherwise it waits for others.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MoveOverview(int Shard, string? From, string To, bool Begun)
{
    /// <summary>The moves in a map.</summary>
    internal static IReadOnlyList<MoveOverview> Of(ShardMap map) =>
    [
        .. map.Shards.Select(static (place, shard) => (place, shard)).Where(static one => one.place.IsMoving || (one.place.Target != 0 && one.place.Target != one.place.Owner))
            .Select(static one => new MoveOverview(one.shard, one.place.Owner == 0 ? null : GroupNames.Of(one.place.Owner), GroupNames.Of(one.place.IsMoving ? one.place.MoveTo : one.place.Target), one.place.IsMoving)),
    ];
}

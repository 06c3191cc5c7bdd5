namespace Quorleans.KeyValue.Autopilot;

/// <summary>The planner's answer to one view.</summary>
/// <param name="Steps">The steps to take now, in any order or at the same time.</param>
/// <param name="Waits">Steps that are due later, each in a sentence. While there are any, the next survey should come soon.</param>
/// <param name="Warnings">Shortcomings that no step can end, each in a sentence.</param>
internal sealed record Plan(IReadOnlyList<Step> Steps, IReadOnlyList<string> Waits, IReadOnlyList<string> Warnings)
{
    /// <summary>The groups whose majority is on the last two nodes, and which a later step for balance moves away from there.</summary>
    public IReadOnlyList<string> Exposed { get; init; } = [];

    /// <summary>The reason for each request to stop that cannot be granted yet, in a sentence that begins with the node's name.</summary>
    public IReadOnlyList<string> HeldStops { get; init; } = [];

    /// <summary>The disks that no move can relieve, and the space that they lack, in two sentences; otherwise null.</summary>
    public string? MissingSpace { get; init; }
}

/// <summary>A change of the cluster. Each one is safe if it arrives late, twice or never.</summary>
/// <param name="Action">The change in words, without a full stop.</param>
/// <param name="Reason">Its cause in words, without a full stop.</param>
internal abstract record Step(string Action, string Reason)
{
    /// <summary>The change and its cause in one sentence.</summary>
    public string Text => $"{Action}, because {Reason}.";

    /// <summary>Whether it only grants or ends requests to stop. It moves no data, so a paused autopilot takes it, too.</summary>
    public bool IsAboutStops => this is ChangeRecord note && note.Added.Concat(note.Dropped).All(static mark => mark.IsAboutStop);
}

/// <summary>A change of a group's configuration. The leader refuses it unless the configuration is still the one in the view.</summary>
internal sealed record ChangeMembers(GroupView Group, string Action, string Reason) : Step(Action, Reason)
{
    /// <summary>The node whose disk becomes a learner, or null.</summary>
    public NodeView? Add { get; init; }

    /// <summary>The learners that get a vote.</summary>
    public IReadOnlyList<MemberView> Promote { get; init; } = [];

    /// <summary>The member that leaves, or null.</summary>
    public MemberView? Remove { get; init; }
}

/// <summary>Transfers a group's leadership to a node.</summary>
internal sealed record MoveLeader(GroupView Group, string Node, string Reason)
    : Step($"Move the leader of {Group.Name} from {Group.Leader} to {Node}", Reason);

/// <summary>Creates groups. The shard controller then moves their share of the shards to them.</summary>
internal sealed record CreateGroups(IReadOnlyList<(int Gid, IReadOnlyList<string> Nodes)> Groups, string Reason)
    : Step($"Create {string.Join("; ", Groups.Select(static one => $"g{one.Gid} on {string.Join(", ", one.Nodes)}"))}", Reason);

/// <summary>Gives a shard to another group.</summary>
internal sealed record MoveShard(ShardView Shard, GroupView From, GroupView To, string Reason)
    : Step($"Move shard {Shard.Number} from {From.Name} to {To.Name}", Reason);

/// <summary>Makes a damaged node, which is a member of no group, set its files aside and begin with an empty log.</summary>
internal sealed record ClearNode(NodeView Node)
    : Step($"Set the files of {Node.Name} aside", "its log is damaged, and every group has removed its replica");

/// <summary>
/// Removes a node from the shard controller, so that the cluster version does not wait for it. It registers when it returns.
/// </summary>
internal sealed record UnregisterNode(string Node) : Step($"Take {Node} off the shard controller's list", "it has departed");

/// <summary>Removes a node from the cluster for good.</summary>
internal sealed record RetireName(string Node)
    : Step($"Remove {Node} for good", $"{PlannerSettings.MostDeparted} other nodes have departed after it");

/// <summary>Changes the record, unless another change came first.</summary>
internal sealed record ChangeRecord(IReadOnlyList<Mark> Added, IReadOnlyList<Mark> Dropped, string Action, string Reason)
    : Step(Action, Reason);

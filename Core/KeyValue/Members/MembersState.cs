using System.Collections.Immutable;

namespace Quorleans.KeyValue.Members;

/// <summary>The complete state of the membership table. Immutable: each applied command creates a new one, so a snapshot is only a reference.</summary>
internal sealed record MembersState
{
    /// <summary>The group's cluster version.</summary>
    public int ClusterVersion { get; init; } = ClusterFormats.Newest;

    /// <summary>The table's version.</summary>
    public int Version { get; init; }

    /// <summary>The table's etag: the number of the last change that was not a heartbeat.</summary>
    public long Etag { get; init; }

    /// <summary>The log time of the last entry applied.</summary>
    public long TimeMs { get; init; }

    /// <summary>The node that has the turn to join; empty if none has.</summary>
    public string Turn { get; init; } = "";

    /// <summary>The end of the turn.</summary>
    public long TurnUntilMs { get; init; }

    /// <summary>The rows by silo.</summary>
    public ImmutableSortedDictionary<string, MembersRow> Rows { get; init; } = ImmutableSortedDictionary.Create<string, MembersRow>(StringComparer.Ordinal);

    /// <summary>The version of the list of added and removed nodes; 0 if it never changed.</summary>
    public long NodesVersion { get; init; }

    /// <summary>The added nodes, by name.</summary>
    public ImmutableSortedDictionary<string, MemberNode> Nodes { get; init; } = ImmutableSortedDictionary.Create<string, MemberNode>(StringComparer.Ordinal);

    /// <summary>The names of removed nodes.</summary>
    public ImmutableSortedSet<string> RemovedNodes { get; init; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The answer to a query for the nodes.</summary>
    public NodesAnswer NodesAnswer => NodesVersion == 0 ? NodesAnswer.None : new NodesAnswer(NodesVersion, [.. Nodes.Values], [.. RemovedNodes]);

    /// <summary>The version of the users and of the nodes' secret; 0: there was none.</summary>
    public long UsersVersion { get; init; }

    /// <summary>The nodes' secret; empty while there is none.</summary>
    public ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>The users by name.</summary>
    public ImmutableSortedDictionary<string, ClusterUser> Users { get; init; } = ImmutableSortedDictionary.Create<string, ClusterUser>(StringComparer.Ordinal);

    /// <summary>The users as one answer.</summary>
    public UsersAnswer UsersAnswer => UsersVersion == 0 ? UsersAnswer.None : new UsersAnswer(UsersVersion, Secret, [.. Users.Values]);

    /// <summary>The autopilot's record.</summary>
    public AutopilotEntry Autopilot { get; init; } = AutopilotEntry.None;

    /// <summary>The recent inserts and updates with their results, oldest first.</summary>
    public ImmutableList<(Guid Request, MembersStatus Status)> Remembered { get; init; } = [];

    /// <summary>Finds the result of an earlier attempt of a request; null if there was none.</summary>
    public MembersStatus? Recall(Guid request)
    {
        foreach ((Guid id, MembersStatus status) in Remembered)
            if (id == request) return status;
        return null;
    }

    /// <summary>Returns the state with the result of a request.</summary>
    public MembersState Remember(Guid request, MembersStatus status)
    {
        ImmutableList<(Guid, MembersStatus)> kept = Remembered.Count < MembersLimits.MaxRemembered ? Remembered : Remembered.RemoveAt(0);
        return this with { Remembered = kept.Add((request, status)) };
    }
}

using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The limits of a shard controller. They never change, because all replicas must accept and refuse the same commands.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ControllerLimits
{
    /// <summary>The maximum length of a node's name in bytes.</summary>
    public const int MaxNodeNameBytes = 64;

    /// <summary>
    /// Log time in milliseconds for which a command without a deadline is treated as if its deadline were not over; 600,000. A copy of the command that arrives later is carried out again.
    /// </summary>
    public const int UnboundedRetentionMs = 600_000;

    /// <summary>The defaults.</summary>
    public static ControllerLimits Default { get; } = new();

    /// <summary>The maximum number of existing groups; 1,024.</summary>
    public int MaxGroups { get; init; } = 1024;

    /// <summary>The maximum number of a group's nodes; 16.</summary>
    public int MaxNodesPerGroup { get; init; } = 16;

    /// <summary>The maximum number of registered nodes; 1,024.</summary>
    public int MaxNodes { get; init; } = 1024;

    /// <summary>The maximum number of removed groups that are remembered until all their nodes have deleted the data; 256. Beyond it, the oldest is dropped.</summary>
    public int MaxGoneGroups { get; init; } = 256;

    /// <summary>The number of configurations that are kept; 1,000. Older ones are deleted.</summary>
    public int MaxConfigurations { get; init; } = 1000;

    /// <summary>
    /// The maximum sum of shards and group members over all kept configurations; 1,048,576. Bounds the history's memory and snapshots where a
    /// configuration is large. The newest configuration always stays.
    /// </summary>
    public int MaxHistoryCells { get; init; } = 1 << 20;

    /// <summary>The maximum length of an encoded command or query; 1 MiB.</summary>
    public int MaxRequestBytes { get; init; } = 1 << 20;

    /// <summary>The maximum number of sessions; 4,096. Commands of further clients are <see cref="ControllerStatus.Busy"/>.</summary>
    public int MaxSessions { get; init; } = 4096;

    /// <summary>The maximum number of unacknowledged results in a session; 256. Further commands are <see cref="ControllerStatus.Busy"/>.</summary>
    public int MaxSessionResults { get; init; } = 256;

    /// <summary>The time for which an unacknowledged result is kept after its command's deadline, in milliseconds of log time; 60,000.</summary>
    public int ResultRetentionMs { get; init; } = 60_000;

    /// <summary>Validates the limits.</summary>
    /// <returns>Null, or the error message.</returns>
    public string? Problem()
    {
        if (MaxGroups is < 1 or > 1 << 16) return $"MaxGroups is {MaxGroups}; it must be 1 to {1 << 16}.";
        if (MaxNodesPerGroup is < 1 or > 256) return $"MaxNodesPerGroup is {MaxNodesPerGroup}; it must be 1 to 256.";
        if (MaxNodes is < 1 or > 1 << 16) return $"MaxNodes is {MaxNodes}; it must be 1 to {1 << 16}.";
        if (MaxGoneGroups is < 0 or > 1 << 16) return $"MaxGoneGroups is {MaxGoneGroups}; it must be 0 to {1 << 16}.";
        if (MaxConfigurations is < 1 or > 1 << 20) return $"MaxConfigurations is {MaxConfigurations}; it must be 1 to {1 << 20}.";
        if (MaxHistoryCells is < 1 or > 1 << 26) return $"MaxHistoryCells is {MaxHistoryCells}; it must be 1 to {1 << 26}.";
        if (MaxRequestBytes is < 64 or > 1 << 24) return $"MaxRequestBytes is {MaxRequestBytes}; it must be 64 to {1 << 24}.";
        if (MaxSessions is < 1 or > 1 << 20) return $"MaxSessions is {MaxSessions}; it must be 1 to {1 << 20}.";
        if (MaxSessionResults is < 1 or > 1 << 16) return $"MaxSessionResults is {MaxSessionResults}; it must be 1 to {1 << 16}.";
        return ResultRetentionMs < 0 ? $"ResultRetentionMs is {ResultRetentionMs}; it must not be negative." : null;
    }
}

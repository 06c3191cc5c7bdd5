using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The state of a cluster's scheduled backups, as one node knows it.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.BackupStatus")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record BackupStatus
{
    /// <summary>The age of the last good backup in milliseconds. Before the first one, the time since the first attempt.</summary>
    [Id(0)] public long AgeMs { get; init; }

    /// <summary>The age in milliseconds above which the cluster has the alarm <c>backup-age</c>.</summary>
    [Id(1)] public long MaxAgeMs { get; init; }

    /// <summary>The node that wrote the last good backup; null before the first one.</summary>
    [Id(2)] public string? Node { get; init; }

    /// <summary>That backup's path on its node; null before the first one.</summary>
    [Id(3)] public string? File { get; init; }

    /// <summary>The number of its keys.</summary>
    [Id(4)] public long Keys { get; init; }

    /// <summary>The bytes of its keys and values.</summary>
    [Id(5)] public long Bytes { get; init; }

    /// <summary>The node and the error of the last attempt; null if that has succeeded.</summary>
    [Id(6)] public string? Problem { get; init; }
}

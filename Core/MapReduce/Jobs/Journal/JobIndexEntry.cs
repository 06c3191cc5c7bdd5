using System.ComponentModel;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The summary of a job that can be read without its journal.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JobIndexEntry
{
    /// <summary>The job as it was submitted, and after its end as it ended.</summary>
    public required JobView View { get; init; }

    /// <summary>Whether its journal and its staging folder have been removed.</summary>
    public bool Swept { get; init; }

    /// <summary>The encoded <see cref="JobTimeline"/> of an ended job; null from coordinators before 0.9.</summary>
    [JsonInclude]
    internal byte[]? Timeline { get; init; }
}

using System.ComponentModel;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The coordinator's answer to a client.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JobAnswer
{
    /// <summary>The reason for a refusal, and the remedy; otherwise null.</summary>
    public string? Error { get; init; }

    /// <summary>Whether the same call may work a little later: the coordinator is not ready, or is being replaced.</summary>
    public bool Again { get; init; }

    /// <summary>The jobs that were asked for.</summary>
    public IReadOnlyList<JobView> Jobs { get; init; } = [];

    /// <summary>The attempts' logs that were asked for, oldest first.</summary>
    public IReadOnlyList<AttemptTranscript> Logs { get; init; } = [];

    /// <summary>The encoded <see cref="JobTimeline"/> if it was asked for; null from coordinators before 0.9.</summary>
    [JsonInclude]
    internal byte[]? Timeline { get; init; }
}

using System.Text.Json.Serialization;

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// The user's request: an application and its inputs. It never changes. All paths are absolute, on a file system that the silos share. In the JSON text the
/// settings stand before <see cref="MaxAttempts"/>.
/// </summary>
public sealed record JobSpec : JobSettings
{
    /// <summary>The job's id: begins with the time of its submission, so that ids sort by age. Letters, digits and dashes.</summary>
    public required string Id { get; init; }

    /// <summary>The name of an application that is built in, or the path of an assembly, with <c>:Type</c> behind it when there are several in it.</summary>
    public required string Application { get; init; }

    /// <summary>The application's arguments. Default: none.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Arguments { get; init; } = [];

    /// <summary>Files, folders and patterns; or <c>kv:PREFIX</c> for keys of the store; or <c>grains:TYPE</c> for grain states.</summary>
    public required IReadOnlyList<string> Inputs { get; init; }

    /// <summary>
    /// Whether a folder among the inputs stands for all files below it; otherwise for those directly in it. Default: false.
    /// </summary>
    public bool Recursive { get; init; }

    /// <summary>
    /// The number of failures of a task after which the job fails. Attempts that were lost with their tracker or stopped do not count.
    /// Default: 4.
    /// </summary>
    [JsonPropertyOrder(1)]
    public int MaxAttempts { get; init; } = 4;

    /// <summary>The time without progress in seconds after which an attempt is stopped and counts as failed. Default: 600.</summary>
    [JsonPropertyOrder(1)]
    public int TaskTimeoutSeconds { get; init; } = 600;

    /// <summary>Whether tasks that are much slower than their siblings get a second attempt beside the first. Default: true.</summary>
    [JsonPropertyOrder(1)]
    public bool Backups { get; init; } = true;

    /// <summary>The time of its submission in milliseconds since 1970, by the submitter's clock. Only for display.</summary>
    [JsonPropertyOrder(1)]
    public long SubmittedMs { get; init; }
}

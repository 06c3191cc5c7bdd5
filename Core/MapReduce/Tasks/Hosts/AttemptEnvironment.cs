using System.ComponentModel;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The tracker's settings that an attempt needs. A worker process gets a copy.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AttemptEnvironment
{
    /// <summary>The existing folder for the attempt's own files, on this machine. The outputs of a map task stay there until the tracker forgets the job.</summary>
    public required string Folder { get; init; }

    /// <summary>The machine. Map outputs on the same machine are read directly.</summary>
    public required string Machine { get; init; }

    /// <summary>The files that a job may read, write and run here.</summary>
    public AllowedPaths Allowed { get; init; } = AllowedPaths.Everything;

    /// <summary>Whether the attempt runs in the tracker's own process, where the output of a map task can stay in memory.</summary>
    public bool IsInTracker { get; init; }

    /// <summary>
    /// For a plan task: the files that hold what was scanned of the store, for the <c>kv:</c> or <c>grains:</c> inputs, in order.
    /// </summary>
    public IReadOnlyList<string> StoreFiles { get; init; } = [];
}

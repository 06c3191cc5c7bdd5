using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The failure of an attempt.</summary>
/// <param name="Kind">The kind, which determines the reaction.</param>
/// <param name="Message">The cause and the remedy.</param>
/// <param name="Record">The record at which the attempt's process ended, if it did and the record is known.</param>
/// <param name="LostMaps">The map tasks whose outputs are not available.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TaskFailure(TaskFailureKind Kind, string Message, RecordPlace? Record = null, IReadOnlyList<MapOutput>? LostMaps = null);

/// <summary>The kind of an attempt's failure, which determines the reaction.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TaskFailureKind
{
    /// <summary>Another attempt may succeed, best elsewhere; counts against the task.</summary>
    Attempt,

    /// <summary>The process of user code ended or was ended: exit, stack overflow, memory, time. Counts against the task.</summary>
    Crash,

    /// <summary>No attempt can succeed: unknown application, wrong argument, output not allowed. The job fails at once.</summary>
    Job,

    /// <summary>A reduce task could not get map outputs: those maps run again. Does not count against the reduce task.</summary>
    MapOutputLost,

    /// <summary>The attempt was stopped, or its lease ended. It does not count as a failure of the task.</summary>
    Stopped,
}

using System.ComponentModel;
using Orleans.Concurrency;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// The address of a node's task tracker. The key is the node's name. The grain is placed on the node's silo and only forwards calls; attempts run on their own threads.
/// </summary>
[Alias("Quorleans.ITaskTrackerGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITaskTrackerGrain : IGrainWithStringKey
{
    /// <summary>Asks for a heartbeat at once, because attempts must start or stop. Nothing depends on the delivery of this message.</summary>
    [AlwaysInterleave, OneWay, Alias("Poke")]
    Task Poke();

    /// <summary>The logs of a job's attempts on this node: a list of <c>AttemptTranscript</c>, at most 2 MiB, the newest ones if there is more.</summary>
    /// <param name="job">The job.</param>
    /// <param name="task">One task, such as <c>map-3</c>; null: all.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadLog")]
    Task<JobFrame> ReadLog(string job, string? task);

    /// <summary>The tracker's state, for the dashboard.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("GetState")]
    Task<TaskTrackerStatus> GetState();
}

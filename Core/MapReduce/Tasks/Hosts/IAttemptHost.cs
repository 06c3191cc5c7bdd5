using System.ComponentModel;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Runs attempts, in this process or in a worker process.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IAttemptHost
{
    /// <summary>Runs an attempt on another thread. The caller runs as many at a time as there are slots.</summary>
    /// <param name="order">The task.</param>
    /// <param name="environment">The tracker's settings.</param>
    /// <param name="progress">Updated at least once a second while the attempt runs.</param>
    /// <param name="log">Receives the attempt's log. The caller writes its start and end.</param>
    /// <param name="cancellation">Stops the attempt. The outcome is then a failure of kind <see cref="TaskFailureKind.Stopped"/>, and arrives soon.</param>
    /// <returns>The outcome, which includes all errors. The returned task never fails and is never cancelled.</returns>
    Task<TaskOutcome> RunAsync(TaskOrder order, AttemptEnvironment environment, TaskProgress progress, AttemptLog log, CancellationToken cancellation);
}

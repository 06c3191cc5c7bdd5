using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>
/// Executes the log's I/O. For each unit of work it calls <see cref="LogWork.Run"/> and then <see cref="LogWork.Complete"/> once. Production uses
/// <see cref="LogThread"/>. A simulator lets virtual time pass between the two calls.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ILogExecutor
{
    /// <summary>Writes and syncs a batch. There is at most one at a time.</summary>
    /// <param name="work">The batch.</param>
    void Execute(LogWork work);

    /// <summary>Runs work that may be slow, concurrently with batches: preparing and deleting segments.</summary>
    /// <param name="work">The work.</param>
    void ExecuteAside(LogWork work);
}

/// <summary>A unit of the log's I/O. Objects are reused: do not keep a reference after <see cref="Complete"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class LogWork
{
    private protected LogWork() { }

    /// <summary>Does the I/O. Disk errors are kept for <see cref="Complete"/>.</summary>
    public abstract void Run();

    /// <summary>Reports the outcome to the log, which calls <see cref="WriteAheadLog.Completed"/>.</summary>
    public abstract void Complete();
}

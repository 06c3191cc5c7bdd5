using System.ComponentModel;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Runs a node's loop, the I/O of its log and its work with snapshot files. Production uses <see cref="NodeThreads"/>. A simulator runs the same code
/// on one thread, in an order that it chooses.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeScheduler : ILogExecutor, IAsyncDisposable
{
    /// <summary>
    /// How tasks of the node's callers are completed: asynchronously in production, synchronously in a simulation, which has no second thread.
    /// </summary>
    TaskCreationOptions Completions { get; }

    /// <summary>Runs the node's loop soon, but not inside this call.</summary>
    /// <param name="loop">The loop; it is never scheduled again before it has begun.</param>
    void Schedule(IThreadPoolWorkItem loop);

    /// <summary>Runs file I/O, which may take long, on another thread than the loop's.</summary>
    /// <param name="work">The work; it handles its own errors.</param>
    void RunAside(Action work);

    /// <summary>Runs a long read, such as a scan, on another thread than the loop's.</summary>
    /// <param name="read">The read; it handles its own errors.</param>
    void RunRead(Action read) => RunAside(read);
}

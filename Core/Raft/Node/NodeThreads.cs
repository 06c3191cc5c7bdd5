using System.ComponentModel;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// The scheduler for production. The log and the work with snapshot files have their own threads. The loop usually runs on the thread pool. If the
/// application blocks the pool, the loop runs on its own thread, so votes and heartbeats continue. Long reads use the pool,
/// unless they may wait for the disk.
/// </summary>
/// <param name="name">The node's name, for debuggers.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeThreads(string name) : IClockScheduler, IDiskScheduler
{
    private const int MaximumFileThreads = 8, MaximumFetchThreads = 16, MaximumScanThreads = 8;
    private readonly LogThread _log = new($"{name} log");
    private readonly LoopThread _loop = new($"raft {name}");
    private readonly FileThreads _files = new($"files {name}", MaximumFileThreads);
    private readonly FileThreads _fetches = new($"fetch {name}", MaximumFetchThreads);
    private readonly FileThreads _scans = new($"scan {name}", MaximumScanThreads);

    /// <inheritdoc/>
    public TaskCreationOptions Completions => TaskCreationOptions.RunContinuationsAsynchronously;

    /// <inheritdoc/>
    public void Schedule(IThreadPoolWorkItem loop) => _loop.Schedule(loop);

    /// <inheritdoc/>
    public void RunAside(Action work) => _files.Run(work);

    /// <inheritdoc/>
    public void RunRead(Action read) => ThreadPool.UnsafeQueueUserWorkItem(static read => read(), read, preferLocal: false);

    void IDiskScheduler.RunFetch(Action read) => _fetches.Run(read);

    void IDiskScheduler.RunColdRead(Action read) => _scans.Run(read);

    /// <inheritdoc/>
    public void Execute(LogWork work) => _log.Execute(work);

    /// <inheritdoc/>
    public void ExecuteAside(LogWork work) => _log.ExecuteAside(work);

    /// <summary>
    /// Calls <paramref name="wake"/> on the loop's own thread when a tick is due. A timer would need a thread of the pool, which the application may
    /// have blocked. With another clock than the system's, the caller provides the ticks.
    /// </summary>
    LoopClock? IClockScheduler.StartClock(RaftNodeOptions options, Action wake) =>
        options.Time == TimeProvider.System ? _loop.StartClock(TimeSpan.FromMilliseconds(options.Raft.TickMilliseconds), wake) : null;

    /// <summary>Ends the threads after their current work.</summary>
    public ValueTask DisposeAsync() => new(Task.Run(() =>
    {
        _files.Dispose();
        _fetches.Dispose();
        _scans.Dispose();
        _log.Dispose();
        _loop.Dispose();
    }));
}

using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>The log of a node that does not run.</summary>
internal sealed class OfflineLog : IDisposable
{
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(60);
    private readonly SemaphoreSlim _done = new(0);
    private readonly LogThread _thread;

    public OfflineLog(NodeDirectory directory)
    {
        _thread = new LogThread(directory.Identity.Node);
        Log = WriteAheadLog.Open(directory.Disk, new WalOptions { NodeId = directory.Identity.NodeId }, _thread, out LogRecovery recovery);
        Log.Completed = _ => _done.Release();
        Recovery = recovery;
    }

    public WriteAheadLog Log { get; }

    public LogRecovery Recovery { get; }

    /// <summary>Waits until everything that was appended is durable.</summary>
    public void Flush()
    {
        long last = Log.PendingSequence;
        while (Log.DurableSequence < last)
        {
            if (Log.Failure is { } failure) throw failure;
            Log.TryFlush();
            if (_done.Wait(SyncTimeout)) continue;
            throw new ClusterException(ClusterError.DataDirectory,
                $"The log in '{Log.Path}' cannot be written; its disk may be full. Make space, then repeat the command.");
        }
    }

    public void Dispose()
    {
        _thread.Dispose();
        Log.Dispose();
        _done.Dispose();
    }
}

using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Answers the leader's InstallSnapshot requests, at the pace at which the disk stores their chunks.</summary>
internal sealed class ChunkReceiver(
    RaftCore core, SnapshotAssembler assembler, SnapshotInstaller installer, CatchUpWatch watch, InboundRequests requests,
    IBackgroundIo io, TurnClock clock, ReplicaLogger logger)
{
    private RaftMessage? _heldChunk;
    private Backoff _retry;

    private bool MustWait => assembler.IsBusy || clock.Ticks < _retry.NextTick;

    internal void Receive(RaftMessage chunk)
    {
        if (MustWait)
        {
            HoldChunk(chunk);
            return;
        }

        Func<CancellationToken, (long Next, LoadedSnapshot? Loaded)> write = assembler.BeginChunk(chunk);
        io.RunAside(
            cancel =>
            {
                (long next, LoadedSnapshot? loaded) = write(cancel);
                return new Completion(() => OnWritten(chunk, next, loaded), _ => Cancel(loaded));
            },
            failure => new Completion(() => OnFailed(chunk, failure), _ => Cancel(null)));
    }

    /// <summary>Handles the held chunk. The core checks it again, because the leader or the commit index may have changed.</summary>
    internal void ReleaseChunk()
    {
        if (MustWait || _heldChunk is not { } chunk) return;
        _heldChunk = null;
        core.Step(chunk);
    }

    /// <summary>
    /// Leaves a chunk without an answer for now, so that the leader's retransmission timeout grows. After an answer the leader would send
    /// the same chunk again at once.
    /// </summary>
    private void HoldChunk(RaftMessage chunk)
    {
        if (_heldChunk is { } older) Abandon(older, "The leader has sent a newer chunk.");
        _heldChunk = chunk;
    }

    private void OnWritten(RaftMessage request, long next, LoadedSnapshot? loaded)
    {
        assembler.EndChunk(endsTransfer: loaded is not null);
        if (loaded is null)
        {
            if (assembler.ReceivesFiles) watch.OnFilesFit();
            core.OnSnapshotChunk(request, next);
        }
        else
        {
            _retry.Reset();
            installer.OnReceived(request, loaded);
        }

        ReleaseChunk();
    }

    /// <summary>
    /// Handles a chunk that could not be written, or a complete snapshot that could not be read. The transfer begins again after a pause,
    /// which grows with each failure.
    /// </summary>
    private void OnFailed(RaftMessage request, Exception reason)
    {
        assembler.EndChunk(endsTransfer: true);
        _retry.Fail(clock);
        logger.SnapshotFailure(reason);
        if (_heldChunk is null) HoldChunk(request);
        else Abandon(request, reason.Message);
        if (reason is DiskFullException) watch.OnDiskFull(request, reason);
    }

    private void Cancel(LoadedSnapshot? loaded)
    {
        assembler.EndChunk(endsTransfer: false);
        if (loaded is not null) installer.Discard(loaded);
    }

    private void Abandon(RaftMessage chunk, string reason)
    {
        if (requests.TryRemove(chunk.Context, out InboundRequest? request)) request.Abandon(reason);
    }
}

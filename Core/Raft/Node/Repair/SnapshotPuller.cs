namespace Quorleans.Raft.Node;

/// <summary>
/// Lets a blocked replica skip entries: takes a later snapshot from any member. As from a leader, it receives only the newer runs, and all
/// runs of its damaged shards. It keeps storing the log meanwhile.
/// </summary>
internal sealed class SnapshotPuller(
    RaftCore core, IDiskState? disk, ReplicaHealth health, SnapshotCatalog catalog, SnapshotInstaller installer, RepairClient client,
    IBackgroundIo io, TurnClock clock, ReplicaLogger logger)
{
    private const int MostRepeats = 4;

    private readonly StepRunner _steps = new(io);
    private readonly Queue<MemberId> _sources = new();
    private CheckpointReceiver? _receiver;
    private Backoff _retry;

    internal bool IsActive => _sources.Count > 0;

    /// <summary>Whether another thread works for it.</summary>
    internal bool IsBusy => _steps.IsBusy;

    private LogIndex Wanted => health.HasNoState ? core.Applied : core.Applied.Next;

    /// <summary>Tries the members in turn, unless the last round has only just failed.</summary>
    internal void BeginIfDue(MemberId[] members)
    {
        if (clock.Ticks < _retry.NextTick) return;
        foreach (MemberId member in members) _sources.Enqueue(member);
        if (IsActive) Ask(0, 0);
    }

    /// <summary>Drops what was received. No step may be under way.</summary>
    internal void Reset()
    {
        if (_receiver is { } unneeded) io.DeleteAside(unneeded.Dispose);
        (_receiver, _retry) = (null, default);
        _sources.Clear();
    }

    internal void CloseFiles() => _receiver?.Dispose();

    private void Ask(long offset, int repeats) => client.Ask([_sources.Peek()], Backoff.LastMs, ([], Wanted, offset), answers =>
    {
        if (!health.IsBlocked) Reset();
        else if (answers is [{ Snapshot: not null } chunk]) Write(chunk);
        else if (offset > 0 && repeats < MostRepeats) Ask(offset, repeats + 1);
        else TryNextSource();
    });

    // The receiver keeps its complete shards for the next source.
    private void TryNextSource()
    {
        _sources.Dequeue();
        if (IsActive) Ask(0, 0);
        else _retry.Fail(clock);
    }

    private void Write(RaftMessage chunk)
    {
        CheckpointReceiver receiver = _receiver ??= catalog.ReceiveCheckpoint(disk!);
        ISnapshotFiles? own = chunk.Offset == 0 ? disk!.RetainFiles() : null;
        LoadedSnapshot? loaded = null;
        _steps.Run(Store, failure =>
        {
            if (loaded is not null)
            {
                if (failure is null && chunk.Snapshot!.Index >= Wanted && installer.TrySkipTo(chunk.Snapshot, loaded))
                {
                    Reset();
                    return;
                }

                installer.Discard(loaded);
            }

            if (health.Failure is not null) return;
            if (failure is not null) logger.SnapshotFailure(failure);
            if (failure is null && loaded is null) Ask(receiver.Next, 0);
            else TryNextSource();
        });

        void Store(CancellationToken cancel)
        {
            bool continues = false;
            try
            {
                if (!receiver.Continues(chunk)) receiver.Begin(chunk, own);
                receiver.Write(chunk, cancel);
                continues = receiver.Next < chunk.TotalBytes;
                if (!continues) loaded = receiver.Finish(cancel);
            }
            finally
            {
                own?.Dispose();
                if (!continues) receiver.Dispose();
            }
        }
    }
}

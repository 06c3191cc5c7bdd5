using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Writes a replica's snapshots on another thread, when its <see cref="SnapshotSchedule"/> says so.</summary>
internal sealed class Snapshotter(
    RaftCore core, IStateMachine machine, SnapshotSchedule schedule, SnapshotCatalog catalog, DiskMeter meter, Compactor compactor,
    IBackgroundIo io, ReplicaLogger logger)
{
    private ICheckpoint? _checkpoint;

    /// <summary>Tells the schedule about an applied entry, if it is the first deletion since the last snapshot.</summary>
    internal void OnApplied(in LogEntry entry)
    {
        if (!schedule.HasDeleted && entry.Kind == EntryKind.Command && machine.FreesSpace(entry.Payload)) schedule.OnDeletion();
    }

    internal void BeginIfDue()
    {
        if (schedule.TakeDue(hasNewEntries: core.Applied > (core.Snapshot?.Index ?? LogIndex.Zero))) Begin(core.DescribeSnapshot());
    }

    private void Begin(SnapshotMetadata snapshot)
    {
        ISnapshotView view;
        try
        {
            bool mayRewrite = core.OldestSnapshotInUse is null && schedule.MayRewrite;
            view = meter.UsesFiles ? _checkpoint = machine.Disk!.BeginCheckpoint(snapshot.Index, mayRewrite) : machine.Capture();
        }
        catch (Exception e)
        {
            OnFailed(e);
            return;
        }

        schedule.OnBegun();
        meter.NoteChange();
        meter.Measure();
        io.RunAside(cancel => Write(snapshot, view, cancel), Failed);
    }

    /// <summary>Runs on another thread.</summary>
    private Completion Write(SnapshotMetadata snapshot, ISnapshotView view, CancellationToken cancel)
    {
        string? file = null;
        try
        {
            using (view)
            {
                using SnapshotWriter writer = catalog.Create(snapshot);
                view.WriteTo(writer.Body, cancel);
                file = writer.Commit();
                return Taken(snapshot, file, writer.BodyLength);
            }
        }
        catch when (file is not null)
        {
            catalog.Delete(file);
            throw;
        }
    }

    private Completion Taken(SnapshotMetadata snapshot, string file, long bytes) =>
        new(() => OnTaken(snapshot, file, bytes), _ => Cancel(file));

    private Completion Failed(Exception failure) => new(
        () =>
        {
            schedule.OnEnded();
            OnFailed(failure);
        },
        _ => Cancel(null));

    private void OnTaken(SnapshotMetadata snapshot, string file, long bytes)
    {
        schedule.OnEnded();
        schedule.OnTaken();
        if (core.Snapshot is { } newer && newer.Index > snapshot.Index)
        {
            catalog.Delete(file); // a newer snapshot was received meanwhile
            AbortCheckpoint();
            return;
        }

        ISnapshotFiles? files = _checkpoint?.Complete();
        _checkpoint = null;
        catalog.AddTaken(snapshot, file, files, bytes);
        if (files is not null) compactor.OnFilesChanged();
        core.OnSnapshotTaken(snapshot, schedule.LastToDrop(core, snapshot.Index));
    }

    private void OnFailed(Exception reason)
    {
        AbortCheckpoint();
        schedule.OnFailed(reason);
        logger.SnapshotFailure(reason);
        if (reason is DiskFullException) UndoMerges(reason);
    }

    private void Cancel(string? file)
    {
        schedule.OnEnded();
        AbortCheckpoint();
        if (file is not null) catalog.Delete(file);
    }

    private void AbortCheckpoint()
    {
        _checkpoint?.Abort();
        _checkpoint = null;
        meter.NoteChange();
    }

    /// <summary>
    /// Frees the outputs of merges after a checkpoint has found no space. Only a checkpoint frees their inputs, so with both on the disk
    /// nothing would ever be freed again.
    /// </summary>
    private void UndoMerges(Exception reason)
    {
        if (catalog.HasStagedFiles || catalog.NewestFiles is not { } last || !machine.Disk!.UndoMerges(last)) return;
        compactor.OnMergeFailed(reason);
        compactor.OnFilesChanged();
        schedule.RetryBeforeMerge();
    }
}

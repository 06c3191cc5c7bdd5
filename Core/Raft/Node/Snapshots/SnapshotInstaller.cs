namespace Quorleans.Raft.Node;

/// <summary>Replaces a replica's state by the snapshot of another member.</summary>
internal sealed class SnapshotInstaller(
    RaftCore core, IStateMachine machine, SnapshotAssembler assembler, SnapshotCatalog catalog, ReplicaHealth health, DiskMeter meter,
    Compactor compactor)
{
    /// <summary>Installs the leader's snapshot, if the core still needs it. Otherwise it deletes the snapshot.</summary>
    /// <param name="request">The last chunk.</param>
    /// <param name="loaded">The snapshot.</param>
    internal void OnReceived(RaftMessage request, LoadedSnapshot loaded)
    {
        if (core.OnSnapshotReceived(request)) Install(loaded);
        else Discard(loaded);
    }

    /// <summary>Installs a snapshot from the <see cref="SnapshotPuller"/>, unless the leader's may be installed in this turn.</summary>
    internal bool TrySkipTo(SnapshotMetadata snapshot, LoadedSnapshot loaded)
    {
        if (assembler.IsBusy || catalog.HasStaged || !core.TrySkipTo(snapshot)) return false;
        Install(loaded);
        return true;
    }

    internal void Discard(LoadedSnapshot loaded)
    {
        catalog.Delete(loaded.File);
        machine.Disk?.Discard(loaded.State);
    }

    /// <summary>Writes the record of the installed snapshot to the log. Called when the core's output asks for it.</summary>
    internal void Log(SnapshotMetadata snapshot, bool keepsLog)
    {
        catalog.AddStaged(snapshot, keepsLog);
        if (catalog.NewestFiles is not null) compactor.OnFilesChanged();
    }

    private void Install(LoadedSnapshot loaded)
    {
        machine.Install(loaded.State);
        health.LostManifest = null;
        meter.NoteChange();
        catalog.Stage(loaded.File, machine.Disk?.RetainFiles(), loaded.Bytes);
    }
}

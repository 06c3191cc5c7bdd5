namespace Quorleans.Raft.Storage;

/// <summary>The file of an unfinished snapshot. It has a temporary name until <see cref="Publish"/>.</summary>
internal sealed class SnapshotDraft(IDisk disk, IDiskFile file, string name) : IDisposable
{
    private bool _isRenamed;
    private bool _isPublished;
    private bool _isDisposed;

    internal IDiskFile File => file;

    internal void RequireWritable() => ObjectDisposedException.ThrowIf(_isDisposed || _isPublished, this);

    internal void RequireUnpublished()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (_isPublished) throw new InvalidOperationException("The snapshot is committed already.");
    }

    /// <summary>Gives the complete file its name, durably.</summary>
    /// <returns>The name.</returns>
    internal string Publish()
    {
        file.Sync();
        disk.Rename(file.Name, name);
        _isRenamed = true;
        disk.SyncDirectory();
        _isPublished = true;
        return name;
    }

    /// <summary>Closes the file. Deletes it if it was not published.</summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        file.Dispose();
        if (_isPublished) return;
        try
        {
            disk.Delete(_isRenamed ? name : file.Name);
        }
        catch (DiskException)
        {
            // The file only takes space, and the next start deletes it.
        }
    }
}

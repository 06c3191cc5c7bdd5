namespace Quorleans.Raft.Storage;

/// <summary>
/// A node's data directory, locked exclusively until this object is disposed. The lock belongs to the operating system, so it also ends if the
/// process crashes.
/// </summary>
public sealed class NodeDirectory : IDisposable
{
    private const int CannotBeSynced = 22; // EINVAL, from a read-only image such as squashfs
    private readonly FileStream _lock;

    private NodeDirectory(string path, FileStream held, LocalDisk disk, NodeIdentity identity, bool isNew)
    {
        Path = path;
        _lock = held;
        Disk = disk;
        Identity = identity;
        IsNew = isNew;
    }

    /// <summary>The directory's full path.</summary>
    public string Path { get; }

    /// <summary>Its files.</summary>
    public IDisk Disk { get; }

    /// <summary>The identity of the node.</summary>
    public NodeIdentity Identity { get; }

    /// <summary>Whether this call created the identity.</summary>
    public bool IsNew { get; }

    /// <summary>Reads a directory's identity, without locking or changing the directory.</summary>
    /// <returns>Null if the directory does not exist or has no identity yet.</returns>
    /// <exception cref="NodeDirectoryException">Its <c>node.json</c> is malformed, unreadable, or has a newer format.</exception>
    public static NodeIdentity? Peek(string path)
    {
        LocalDisk disk = new(path);
        try
        {
            return Directory.Exists(disk.Path) ? NodeIdentity.Read(disk) : null;
        }
        catch (DiskException cause)
        {
            throw Translate(disk.Path, cause);
        }
    }

    /// <summary>Opens and locks a data directory. Creates the directory and its identity if they do not exist.</summary>
    /// <param name="node">The node's name. An existing directory must have the same.</param>
    /// <param name="clusterId">The cluster's id. An existing directory must have the same.</param>
    /// <exception cref="NodeDirectoryException">The directory was refused. The message contains the reason and the remedy.</exception>
    public static NodeDirectory Open(string path, string node, Guid clusterId) => Open(path, node, clusterId, SystemFiles.Current);

    /// <summary>Opens a data directory with the file operations of a given system.</summary>
    internal static NodeDirectory Open(string path, string node, Guid clusterId, SystemFiles system)
    {
        ArgumentException.ThrowIfNullOrEmpty(node);
        string full = System.IO.Path.GetFullPath(path);
        FileStream? held = null;
        try
        {
            PrivateFiles.CreateFolder(full);
            held = NodeLock.Take(system, full);
            LocalDisk disk = new(full, system);
            NodeIdentity? identity = NodeIdentity.Read(disk);
            bool isNew = identity is null;
            if (identity is null)
            {
                RefuseOrphanedLog(disk);
                // Before the identity is written, because a start that finds the identity does not repeat this.
                SyncPath(full, system);
                identity = new NodeIdentity(NodeIdentity.CurrentFormat, clusterId, node, Guid.NewGuid());
                identity.Write(disk);
            }
            else
            {
                // Sync the name of node.json: a process that was killed before its own sync may have left it only in the cache.
                disk.SyncDirectory();
            }

            Check(full, identity, node, clusterId);
            NodeDirectory opened = new(full, held, disk, identity, isNew);
            held = null;
            return opened;
        }
        catch (Exception cause) when (cause is DiskException || LocalDisk.IsDisk(cause))
        {
            throw Translate(full, cause as DiskException ?? system.Translate("open", full, cause));
        }
        finally
        {
            held?.Dispose();
        }
    }

    /// <summary>Unlocks the directory.</summary>
    public void Dispose()
    {
        NodeLock.Forget(Path);
        _lock.Dispose();
    }

    /// <summary>Makes the names of a new directory and of all directories above it durable. Any of them may be new, too.</summary>
    private static void SyncPath(string full, SystemFiles system)
    {
        if (System.IO.Path.GetDirectoryName(full) is not { Length: > 0 } parent) return;
        system.SyncDirectory(parent);
        try
        {
            for (DirectoryInfo? above = Directory.GetParent(parent); above is not null; above = above.Parent)
                system.SyncDirectory(above.FullName);
        }
        catch (DiskException cause) when (system.IsForbidden(cause.Errno) || cause.Errno == CannotBeSynced)
        {
            // This process has not created the directory, nor any above it.
        }
    }

    private static void RefuseOrphanedLog(LocalDisk disk)
    {
        // A log without its identity. With a new disk id the log would be unreadable, and the node would lose its votes.
        foreach (string name in disk.List())
            if (LogSegmentNames.TryParse(name, out _))
                throw new NodeDirectoryException(NodeDirectoryError.Malformed, disk.Path,
                    $"The data directory '{disk.Path}' contains a log ('{name}') but no {NodeIdentity.FileName}. Restore that file from a copy, or join as a new node with an empty directory.");
    }

    private static void Check(string path, NodeIdentity identity, string node, Guid clusterId)
    {
        if (identity.Node != node)
            throw new NodeDirectoryException(NodeDirectoryError.OtherNode, path,
                $"The data directory '{path}' belongs to node '{identity.Node}', not to '{node}'. Start it under its own name, or give '{node}' another directory.");
        if (identity.ClusterId != clusterId)
            throw new NodeDirectoryException(NodeDirectoryError.OtherCluster, path,
                $"The data directory '{path}' belongs to cluster {identity.ClusterId}, not to {clusterId}. Use the directory of this cluster, or an empty one.");
    }

    private static NodeDirectoryException Translate(string path, DiskException cause) => cause switch
    {
        DiskFullException => new(NodeDirectoryError.DiskFull, path,
            $"The disk of the data directory '{path}' is full. Make space, then start again.", cause),
        _ when cause.InnerException is UnauthorizedAccessException || SystemFiles.Current.IsForbidden(cause.Errno) => new(NodeDirectoryError.ReadOnly, path,
            $"The data directory '{path}' cannot be written ({cause.Message.TrimEnd('.')}). Give this user the right to write it, or use another directory.", cause),
        _ => new(NodeDirectoryError.Unusable, path, $"The data directory '{path}' cannot be used: {cause.Message}", cause),
    };
}

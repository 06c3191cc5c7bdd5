using Microsoft.Win32.SafeHandles;

namespace Quorleans.Raft.Storage;

/// <summary>File operations that .NET does not provide reliably on every operating system.</summary>
internal abstract class SystemFiles
{
    /// <summary>The implementation for this system.</summary>
    public static SystemFiles Current { get; } =
        OperatingSystem.IsLinux() ? new LinuxFiles() : OperatingSystem.IsMacOS() ? new MacFiles() : new PortableFiles();

    /// <summary>Makes a file's bytes durable.</summary>
    /// <exception cref="DiskException">The sync failed. It must not be retried.</exception>
    public abstract void Sync(SafeFileHandle file, string path);

    /// <summary>Makes the names in a directory durable.</summary>
    /// <exception cref="DiskException">The sync failed.</exception>
    public abstract void SyncDirectory(string path);

    /// <summary>Renames a file atomically. Replaces an existing one with the new name.</summary>
    /// <exception cref="IOException">The file cannot be renamed.</exception>
    public virtual void Rename(string from, string to) => File.Move(from, to, overwrite: true);

    /// <summary>Opens a file exclusively until it is closed or the process ends. Creates the file if necessary.</summary>
    /// <returns>Null if another process has it open.</returns>
    /// <exception cref="DiskException">The file system has no locks.</exception>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public abstract FileStream? OpenAlone(string path);

    /// <summary>Whether the error means that the user has no permission to write.</summary>
    public abstract bool IsForbidden(int error);

    /// <summary>Converts an exception of .NET.</summary>
    public DiskException Translate(string operation, string path, Exception cause) => Describe(operation, path, ErrorOf(cause), cause);

    /// <summary>Creates the exception for a system's error number.</summary>
    protected DiskException Describe(string operation, string path, int error, Exception? cause = null) =>
        IsFull(error) ? new DiskFullException(operation, path, error, cause)
        : operation is "open" or "rename" or "delete" && IsBusy(operation, error)
            ? new FileUnavailableException(operation, path, error, cause)
        : new DiskException(operation, path, error, cause);

    /// <summary>Whether the error means that there is no space or quota left.</summary>
    protected abstract bool IsFull(int error);

    /// <summary>Whether the error means that too many files are open, or that another program uses the file.</summary>
    protected abstract bool IsBusy(string operation, int error);

    /// <summary>The system's error number behind an exception of .NET; 0 if unknown.</summary>
    protected abstract int ErrorOf(Exception cause);
}

using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.Raft.Storage;

/// <summary>
/// Direct system calls of Linux and macOS, because .NET 10 hides errors there. <c>FileStream.Flush(true)</c> and <c>RandomAccess.FlushToDisk</c>
/// return normally if fsync fails. A file that cannot be locked is opened without a lock, and an environment variable disables .NET's locks.
/// </summary>
internal abstract partial class UnixFiles : SystemFiles
{
    internal const int Efbig = 27, Enospc = 28;
    protected const int Einval = 22;
    private const int Eperm = 1, Enoent = 2, Eintr = 4, Eacces = 13, Enfile = 23, Emfile = 24, Erofs = 30;
    private const int Exclusive = 2, NonBlocking = 4, Unlock = 8;

    /// <summary>EWOULDBLOCK.</summary>
    internal static int WouldBlock { get; } = OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>The errno behind an exception of .NET; 0 if unknown.</summary>
    /// <remarks>Only a plain <see cref="IOException"/> has it as its HResult. The other types have the numbers of Windows.</remarks>
    internal static int ErrnoOf(Exception cause) => cause switch
    {
        UnauthorizedAccessException => cause.InnerException?.HResult is > 0 and < 4096 and int inner ? inner : Eacces,
        FileNotFoundException or DirectoryNotFoundException => Enoent,
        PathTooLongException => OperatingSystem.IsLinux() ? 36 : 63,
        _ => cause.HResult is > 0 and < 4096 ? cause.HResult : 0,
    };

    /// <inheritdoc/>
    protected override int ErrorOf(Exception cause) => ErrnoOf(cause);

    /// <inheritdoc/>
    public override bool IsForbidden(int error) => error is Eperm or Eacces or Erofs;

    /// <inheritdoc/>
    protected override bool IsBusy(string operation, int error) => error is Enfile or Emfile;

    /// <inheritdoc/>
    public override void SyncDirectory(string path)
    {
        // O_RDONLY is 0 everywhere; the directory flag is not needed and has another value on each architecture.
        int descriptor;
        while ((descriptor = Open(path, 0)) < 0) ThrowUnlessInterrupted("open", path);
        using SafeFileHandle handle = new(descriptor, ownsHandle: true);
        SyncNames(handle, path);
    }

    /// <inheritdoc/>
    public override FileStream? OpenAlone(string path)
    {
        FileStream? file = null;
        try
        {
            // .NET takes a shared lock here, which must be released before the exclusive one.
            file = PrivateFiles.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
            _ = Lock(file.SafeFileHandle, Unlock);
            while (Lock(file.SafeFileHandle, Exclusive | NonBlocking) != 0)
            {
                if (Marshal.GetLastPInvokeError() == WouldBlock) return null;
                ThrowUnlessInterrupted("flock", path);
            }

            FileStream locked = file;
            file = null;
            return locked;
        }
        catch (IOException cause) when (cause.HResult == WouldBlock)
        {
            // .NET could not get its shared lock.
            return null;
        }
        finally
        {
            file?.Dispose();
        }
    }

    /// <summary>Makes the names in an open directory durable.</summary>
    protected virtual void SyncNames(SafeFileHandle directory, string path)
    {
        while (FSync(directory) != 0) ThrowUnlessInterrupted("fsync", path);
    }

    /// <summary>Throws the exception for the last system call, unless a signal interrupted the call.</summary>
    protected void ThrowUnlessInterrupted(string operation, string path)
    {
        int error = Marshal.GetLastPInvokeError();
        if (error != Eintr) throw Describe(operation, path, error);
    }

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    protected static partial int FSync(SafeFileHandle descriptor);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Lock(SafeFileHandle file, int operation);
}

/// <summary>The system calls of Linux.</summary>
internal sealed partial class LinuxFiles : UnixFiles
{
    private const int Edquot = 122;

    /// <inheritdoc/>
    public override void Sync(SafeFileHandle file, string path)
    {
        while (FDataSync(file) != 0) ThrowUnlessInterrupted("fdatasync", path);
    }

    /// <inheritdoc/>
    protected override bool IsFull(int error) => error is Enospc or Edquot;

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle descriptor);
}

/// <summary>The system calls of macOS. Its fsync leaves the bytes in the drive's cache; only <c>F_FULLFSYNC</c> makes the drive write them.</summary>
internal sealed partial class MacFiles : UnixFiles
{
    private const int FullSync = 51, Enotty = 25, Enotsup = 45, Edquot = 69;

    /// <inheritdoc/>
    public override void Sync(SafeFileHandle file, string path)
    {
        while (Control(file, FullSync) == -1)
        {
            // Some file systems, such as network shares, support only fsync.
            if (Marshal.GetLastPInvokeError() is Enotsup or Enotty or Einval)
            {
                base.SyncNames(file, path);
                return;
            }

            ThrowUnlessInterrupted("F_FULLFSYNC", path);
        }
    }

    /// <inheritdoc/>
    protected override void SyncNames(SafeFileHandle directory, string path) => Sync(directory, path);

    /// <inheritdoc/>
    protected override bool IsFull(int error) => error is Enospc or Edquot;

    // The third parameter of fcntl is optional, and this command has none.
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle descriptor, int command);
}

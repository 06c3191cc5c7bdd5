using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans;

/// <summary>Makes files durable. On Linux, .NET's own flush hides errors of the disk, so this calls the system directly.</summary>
internal static partial class FileSync
{
    private const int Interrupted = 4, Forbidden = 13, NotSupported = 22;

    /// <summary>Makes a file's content durable.</summary>
    /// <param name="file">The file.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public static void Sync(SafeFileHandle file)
    {
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        Flush(file);
    }

    /// <summary>Makes the names in a folder durable.</summary>
    /// <param name="path">The folder.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public static void SyncFolder(string path)
    {
        // NTFS journals the changes of names in their order.
        if (OperatingSystem.IsWindows()) return;
        using SafeFileHandle folder = Open(path, 0);
        if (folder.IsInvalid) throw Failure(Marshal.GetLastPInvokeError());
        Flush(folder);
    }

    /// <summary>Makes the name of a file durable, after it was created or renamed.</summary>
    /// <param name="path">The file.</param>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public static void SyncName(string path)
    {
        try
        {
            SyncFolder(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
        catch (IOException e) when (e.HResult == Forbidden)
        {
            // A user who may write a folder but not read it has no way to sync it.
        }
    }

    private static void Flush(SafeFileHandle file)
    {
        while (Fsync(file) != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            // Special files and some file systems have nothing to sync.
            if (error == NotSupported) return;
            if (error != Interrupted) throw Failure(error);
        }
    }

    private static IOException Failure(int error) => new(Marshal.GetPInvokeErrorMessage(error), error);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Fsync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial SafeFileHandle Open(string path, int flags);
}

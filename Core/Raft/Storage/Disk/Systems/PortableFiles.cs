using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.Raft.Storage;

/// <summary>
/// Uses .NET's file operations, and on Windows the system's own for durable names. On Unix .NET hides some errors; see <see cref="UnixFiles"/>.
/// </summary>
/// <param name="hasWindowsErrors">Whether error numbers are those of Windows.</param>
internal sealed partial class PortableFiles(bool hasWindowsErrors) : SystemFiles
{
    private const int InvalidFunction = 1, TooManyOpenFiles = 4, AccessDenied = 5, WriteProtected = 19, SharingViolation = 32, NotSupported = 50, InvalidParameter = 87;
    private const int HandleDiskFull = 39, DiskFull = 112, QuotaExceeded = 1295;
    private const uint ReadWrite = 0xC0000000, ShareAll = 7, OpenExisting = 3, BackupSemantics = 0x02000000;
    private const uint ReplaceExisting = 1, WriteThrough = 8;
    private const int LongestPauseMs = 256;

    /// <summary>Creates the implementation for this system.</summary>
    public PortableFiles()
        : this(OperatingSystem.IsWindows())
    {
    }

    /// <inheritdoc/>
    public override void Sync(SafeFileHandle file, string path)
    {
        try
        {
            // FlushFileBuffers on Windows.
            RandomAccess.FlushToDisk(file);
        }
        catch (Exception cause) when (LocalDisk.IsDisk(cause))
        {
            throw Translate("flush", path, cause);
        }
    }

    /// <inheritdoc/>
    public override void SyncDirectory(string path)
    {
        if (!OperatingSystem.IsWindows()) return;
        using SafeFileHandle directory = CreateFile(path, ReadWrite, ShareAll, 0, OpenExisting, BackupSemantics, 0);
        if (!directory.IsInvalid && FlushFileBuffers(directory)) return;
        int error = Marshal.GetLastPInvokeError();
        // Not every file system can flush a directory. Renames are durable without it, and so is the name of a file that was flushed.
        if (error is not (AccessDenied or InvalidFunction or NotSupported or InvalidParameter)) throw Describe("flush", path, error);
    }

    /// <inheritdoc/>
    public override void Rename(string from, string to)
    {
        if (!OperatingSystem.IsWindows()) base.Rename(from, to);
        else Rename(from, () => MoveFile(from, to, ReplaceExisting | WriteThrough) ? 0 : Marshal.GetLastPInvokeError(), Thread.Sleep);
    }

    /// <summary>Repeats a rename for half a second while another program, such as a virus scanner, has one of the files open.</summary>
    /// <param name="from">The file's name.</param>
    /// <param name="move">Renames once, and returns the error number or 0.</param>
    /// <param name="pause">Waits for a number of milliseconds.</param>
    public void Rename(string from, Func<int> move, Action<int> pause)
    {
        for (int ms = 1; move() is not 0 and int error; ms *= 2)
        {
            if (ms > LongestPauseMs || !IsBusy("rename", error)) throw Describe("rename", from, error);
            pause(ms);
        }
    }

    /// <inheritdoc/>
    public override FileStream? OpenAlone(string path)
    {
        try
        {
            return PrivateFiles.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException cause) when ((cause.HResult & 0xFFFF) == (OperatingSystem.IsWindows() ? SharingViolation : UnixFiles.WouldBlock))
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public override bool IsForbidden(int error) => hasWindowsErrors && error is (AccessDenied or WriteProtected);

    /// <inheritdoc/>
    protected override int ErrorOf(Exception cause) =>
        !hasWindowsErrors ? UnixFiles.ErrnoOf(cause) : (uint)cause.HResult >> 16 == 0x8007 ? cause.HResult & 0xFFFF : 0;

    /// <inheritdoc/>
    protected override bool IsFull(int error) =>
        hasWindowsErrors ? error is HandleDiskFull or DiskFull or QuotaExceeded : error == UnixFiles.Enospc;

    /// <inheritdoc/>
    /// <remarks>Windows reports "access denied" for an attempt to replace or delete a file that another program has open.</remarks>
    protected override bool IsBusy(string operation, int error) =>
        hasWindowsErrors && (error is TooManyOpenFiles or SharingViolation || (error == AccessDenied && operation != "open"));

    [LibraryImport("kernel32", EntryPoint = "CreateFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFile(string path, uint access, uint share, nint security, uint disposition, uint flags, nint template);

    [LibraryImport("kernel32", EntryPoint = "FlushFileBuffers", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFile(string from, string to, uint flags);
}

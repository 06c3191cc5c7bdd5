using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>Publishes an output by one rename.</summary>
internal static partial class FolderRename
{
    private const uint NoReplace = 1;
    private const uint Exchange = 2;
    private const int CurrentFolder = -100;
    private const int Exists = 17;
    private const int NotEmpty = 39;
    private const int Invalid = 22;
    private const int NoSuchCall = 38;
    private const int NotSupported = 95;

    /// <summary>Renames a folder to its published path.</summary>
    /// <param name="content">The folder. A file of that name is refused by the same call that would rename it.</param>
    /// <param name="target">The new path.</param>
    /// <param name="replacing">
    /// The inputs of a job that may replace the output of an earlier one (<see cref="OldOutput"/>), which then lies at <paramref name="content"/> or at
    /// <paramref name="old"/>. Null when nothing may be replaced.
    /// </param>
    /// <param name="old">The temporary path of the old output on file systems without an exchange; must not exist.</param>
    /// <exception cref="MapReduceException">The target must not be replaced, or the rename failed. Nothing has changed.</exception>
    public static void Publish(string content, string target, IReadOnlyList<string>? replacing, string old)
    {
        if (replacing is not null) PrivateFiles.KeepMode(target, content);
        if (!OperatingSystem.IsLinux())
        {
            Move(content, target, replacing, old);
            return;
        }

        // With a separator behind it, the name can only be a folder's.
        string from = content + Path.DirectorySeparatorChar;
        if (Renameat2(from, target, NoReplace) == 0) return;
        int error = Marshal.GetLastPInvokeError();
        if (error is Exists or NotEmpty)
        {
            if (replacing is null) throw AlreadyThere(target);
            OldOutput.Check(target, replacing);
            if (Renameat2(from, target, Exchange) == 0)
            {
                // A file may have appeared between the check and the exchange. If a later coordinator has taken the old folder away, the output stays.
                if (OldOutput.IsReplaceable(content) || Renameat2(from, target, Exchange) != 0) return;
                OldOutput.Check(target, replacing);
                throw AlreadyThere(target);
            }

            error = Marshal.GetLastPInvokeError();
        }

        // Not every file system knows these kinds of rename.
        if (error is not (Invalid or NoSuchCall or NotSupported)) throw Failed(target, error);
        Move(content, target, replacing, old);
    }

    /// <summary>The error for an output that exists and must not.</summary>
    public static MapReduceException AlreadyThere(string target) =>
        new(JobFailure.Output, $"the output {target} exists; remove it, name another, or ask for it to be overwritten");

    /// <summary>
    /// The same on a system or file system without these renames, such as NFS. While an old output is replaced, there is no output for a moment. If the process
    /// ends in that moment, <see cref="Restore"/> brings the old one back.
    /// </summary>
    internal static void Move(string content, string target, IReadOnlyList<string>? replacing, string old)
    {
        if (!Path.Exists(target))
        {
            Rename(content, target);
            return;
        }

        if (replacing is null) throw AlreadyThere(target);
        if (!Directory.Exists(content)) throw new MapReduceException(JobFailure.Output, $"the output {target} cannot be published: {content} is no folder");
        OldOutput.Check(target, replacing);
        Rename(target, old);
        try
        {
            if (!OldOutput.IsReplaceable(old)) throw AlreadyThere(target);
            Rename(content, target);
        }
        catch (MapReduceException)
        {
            // The old output stays if the new one cannot take its place.
            Rename(old, target);
            throw;
        }
    }

    /// <summary>Puts an old output back that <see cref="Move"/> had taken away before its process ended. Does nothing if another output is there.</summary>
    internal static void Restore(string old, string target)
    {
        if (Directory.Exists(old) && !Path.Exists(target)) Rename(old, target);
    }

    // rename(2) itself refuses a target that is a file or holds something; and with the separator a source that is not a folder. A check before the call would
    // leave a gap, in which a later coordinator may put a file in the folder's place.
    private static void Rename(string folder, string target)
    {
        if (OperatingSystem.IsWindows())
        {
            try
            {
                Directory.Move(folder, target);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new MapReduceException(JobFailure.Output, $"the output {target} cannot be published: {e.Message}", e);
            }
        }
        else if (PlainRename(folder + Path.DirectorySeparatorChar, target) != 0)
        {
            throw Failed(target, Marshal.GetLastPInvokeError());
        }
    }

    private static MapReduceException Failed(string target, int error) => error is Exists or NotEmpty
        ? AlreadyThere(target)
        : new MapReduceException(JobFailure.Output, $"the output {target} cannot be published: {Marshal.GetPInvokeErrorMessage(error)}");

    // By its number: not every C library has a function for it. An architecture that is not listed takes the fallback.
    private static int Renameat2(string from, string to, uint flags)
    {
        int number = RuntimeInformation.ProcessArchitecture switch
        {
            Architecture.X64 => 316,
            Architecture.Arm64 or Architecture.RiscV64 or Architecture.LoongArch64 => 276,
            Architecture.Arm => 382,
            Architecture.S390x => 347,
            Architecture.Ppc64le => 357,
            _ => 0,
        };
        if (number > 0) return (int)SystemCall(number, CurrentFolder, from, CurrentFolder, to, flags);
        Marshal.SetLastPInvokeError(NoSuchCall);
        return -1;
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint SystemCall(nint number, nint oldFolder, string oldPath, nint newFolder, string newPath, nuint flags);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int PlainRename(string from, string to);
}

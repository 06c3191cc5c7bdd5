using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Tasks;

/// <summary>System calls that .NET does not offer.</summary>
internal static partial class Posix
{
    private const int ThisThread = 0;
    private const int PriorityOfProcess = 0;
    private const int Exists = 17;

    /// <summary>Creates a folder, but not those above it.</summary>
    /// <returns>False if something with that name exists.</returns>
    /// <exception cref="IOException">It cannot be created, for example because its parent does not exist.</exception>
    public static bool MakeFolder(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            if (Path.Exists(path)) return false;
            if (!Directory.Exists(Path.GetDirectoryName(path))) throw new DirectoryNotFoundException($"{Path.GetDirectoryName(path)} does not exist");
            Directory.CreateDirectory(path);
            return true;
        }

        if (Mkdir(path, 0x1FF) == 0) return true;
        int error = Marshal.GetLastPInvokeError();
        return error == Exists ? false : throw new IOException($"{path}: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    /// <summary>Creates a hard link to a file.</summary>
    /// <returns>False if the file system does not support hard links.</returns>
    public static bool TryLink(string path, string name) => OperatingSystem.IsLinux() && Link(path, name) == 0;

    /// <summary>Gives the calling thread a low priority. Only Linux has a priority for each thread; other systems ignore the call.</summary>
    public static void LowerPriority()
    {
        // Raft in the same process must not wait for map functions. An error is ignored, because the thread works with its old priority, too.
        if (OperatingSystem.IsLinux()) _ = SetPriority(PriorityOfProcess, ThisThread, 10);
    }

    [LibraryImport("libc", EntryPoint = "mkdir", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Mkdir(string path, uint mode);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string path, string name);

    [LibraryImport("libc", EntryPoint = "setpriority", SetLastError = true)]
    private static partial int SetPriority(int which, int who, int value);
}

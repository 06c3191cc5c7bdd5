using System.Runtime.InteropServices;

namespace Quorleans;

// On Unix, File.Move looks for the new name first, and then replaces whatever has appeared since. No single alternative works on all file
// systems: NFS has only hard links, SMB shares may have only the exclusive rename, and some FUSE mounts have neither.
internal static partial class PrivateFiles
{
    private const int Exists = 17, CurrentFolder = -100, NoReplace = 1;

    /// <summary>Renames a file in its folder, unless the new name exists. Of concurrent calls for one name, one succeeds.</summary>
    /// <returns>False if the name exists.</returns>
    public static bool TryRename(string path, string name)
    {
        if (!OperatingSystem.IsWindows()) return RenameByLink(path, name) ?? RenameExclusively(path, name) ?? RenameByClaim(path, name);
        try
        {
            File.Move(path, name, overwrite: false);
            return true;
        }
        catch (IOException) when (File.Exists(name))
        {
            return false;
        }
    }

    /// <summary>Like <see cref="TryRename"/>; null if the system cannot rename without replacing.</summary>
    internal static bool? RenameExclusively(string path, string name)
    {
        try
        {
            return OperatingSystem.IsLinux() ? OutcomeOf(RenameAt(CurrentFolder, path, CurrentFolder, name, NoReplace)) : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null;
        }
    }

    /// <summary>Like <see cref="TryRename"/>, for a file whose name no other caller uses.</summary>
    /// <remarks>
    /// No rename replaces a folder that has a file. So the folder NAME.claim holds one candidate at a time. Every caller finishes the
    /// candidate that it finds there, so that a killed or paused process blocks nobody.
    /// </remarks>
    internal static bool RenameByClaim(string path, string name)
    {
        const int mostAttempts = 100;
        string claim = name + ".claim", own = CreateFolder(path + ".claim").FullName;
        try
        {
            File.Move(path, Path.Combine(own, Path.GetFileName(path)), overwrite: true);
            for (int attempt = 1; Rename(own, claim) != 0; attempt++)
            {
                if (attempt == mostAttempts) throw new IOException($"Cannot rename '{own}': {Marshal.GetLastPInvokeErrorMessage()}.");
                FinishClaim(claim, name);
            }

            FinishClaim(claim, name);
            return !File.Exists(path);
        }
        finally
        {
            if (Directory.Exists(own)) Directory.Delete(own, recursive: true);
        }
    }

    // The candidate gets the name, or its old one back. It leaves the folder only once, so the decision of a late caller has no effect.
    private static void FinishClaim(string claim, string name)
    {
        try
        {
            foreach (string candidate in Directory.GetFiles(claim))
            {
                string old = Path.Combine(Path.GetDirectoryName(name)!, Path.GetFileName(candidate));
                File.Move(candidate, File.Exists(name) ? old : name, overwrite: true);
            }
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // Another caller has finished it.
        }

        // This fails if the next candidate has arrived.
        _ = RemoveFolder(claim);
    }

    private static bool? RenameByLink(string path, string name)
    {
        bool? isLinked = OutcomeOf(Link(path, name));
        if (isLinked == true) File.Delete(path);
        return isLinked;
    }

    private static bool? OutcomeOf(int result) => result == 0 ? true : Marshal.GetLastPInvokeError() == Exists ? false : null;

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Link(string path, string name);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Rename(string path, string name);

    [LibraryImport("libc", EntryPoint = "renameat2", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RenameAt(int folder, string path, int newFolder, string name, int flags);

    [LibraryImport("libc", EntryPoint = "rmdir", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RemoveFolder(string path);
}

using System.Globalization;
using System.Text;

namespace Quorleans.Raft.Storage;

/// <summary>
/// The exclusive lock of a data directory. It belongs to the operating system, so it also ends if the process crashes. A node does not start without
/// it, because two nodes on one log would lose acknowledged writes.
/// </summary>
internal static class NodeLock
{
    private const string LockName = "node.lock";
    private const string PidName = "node.pid";

    /// <summary>Takes the lock.</summary>
    /// <param name="system">The system's file operations.</param>
    /// <param name="directory">The data directory.</param>
    /// <returns>The lock's file. Closing it releases the lock.</returns>
    /// <exception cref="NodeDirectoryException">Another process has the lock, or the file system has no locks.</exception>
    public static FileStream Take(SystemFiles system, string directory)
    {
        FileStream taken;
        try
        {
            taken = system.OpenAlone(Path.Combine(directory, LockName)) ?? throw InUse(directory);
        }
        catch (DiskException cause)
        {
            throw new NodeDirectoryException(NodeDirectoryError.Unusable, directory,
                $"The data directory '{directory}' cannot be locked ({cause.Message.TrimEnd('.')}), and without a lock a second process could destroy its log. Put it on a file system with locks, such as a local disk.", cause);
        }

        try
        {
            string id = Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
            PrivateFiles.Write(Path.Combine(directory, PidName), Encoding.ASCII.GetBytes(id));
            return taken;
        }
        catch (IOException cause) when (system.Translate("write", directory, cause) is DiskFullException)
        {
            return taken; // a node with a full disk still votes and answers reads
        }
        catch
        {
            taken.Dispose();
            throw;
        }
    }

    /// <summary>Deletes the file with the holder's process id, which is only used in an error message. Called before the lock is released.</summary>
    public static void Forget(string directory)
    {
        try
        {
            File.Delete(Path.Combine(directory, PidName));
        }
        catch (Exception cause) when (LocalDisk.IsDisk(cause))
        {
            // The next holder replaces the file.
        }
    }

    private static NodeDirectoryException InUse(string directory)
    {
        string pidFile = Path.Combine(directory, PidName);
        string holder = File.Exists(pidFile) && int.TryParse(File.ReadAllText(pidFile), CultureInfo.InvariantCulture, out int pid)
            ? pid == Environment.ProcessId ? $"this process ({pid})" : $"process {pid}"
            : "another process";
        return new NodeDirectoryException(NodeDirectoryError.Locked, directory, $"The data directory '{directory}' is in use by {holder}. Stop it, or give this node another directory.");
    }
}

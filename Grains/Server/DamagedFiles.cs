using Quorleans.KeyValue.Runs;
using Quorleans.Raft.Storage;

namespace Quorleans.Grains.Raft;

/// <summary>
/// Moves the files of a damaged log out of the way. The directory keeps its id and its ledger, so no old member starts again.
/// </summary>
internal static class DamagedFiles
{
    /// <summary>The folder in the data directory that keeps the files of the last damage for analysis.</summary>
    public const string Folder = "damaged";

    /// <summary>Sets the log, the snapshots and the runs aside. Repeated after a crash, it completes the move.</summary>
    /// <param name="directory">The directory. No log is open in it, and every group has removed its members.</param>
    /// <param name="freeBytes">The disk's free space. The runs are deleted if new replicas and their merges would not fit.</param>
    /// <returns>The bytes of the deleted runs.</returns>
    /// <exception cref="IOException">A file cannot be moved.</exception>
    /// <exception cref="DiskException">The ledger cannot be written.</exception>
    public static long SetAside(NodeDirectory directory, long freeBytes)
    {
        string aside = Path.Combine(directory.Path, Folder);
        ReplicaLedger ledger = ReplicaLedger.Read(directory.Disk);
        LedgerEntry[] members = [.. ledger.Entries.Where(static entry => !entry.Removed)];
        if (members.Length > 0 && Directory.Exists(aside))
        {
            freeBytes = long.CreateSaturating((Int128)freeBytes + new DirectoryInfo(aside).GetFiles().Sum(static file => file.Length));
            Directory.Delete(aside, recursive: true);
        }

        // The ledger comes first. A member without a log and without this note would look like a new loss.
        foreach (LedgerEntry member in members) ledger.Note(member with { Removed = true });
        PrivateFiles.CreateFolder(aside);
        foreach (string name in directory.Disk.List().Where(IsReplicaData))
            File.Move(Path.Combine(directory.Path, name), Path.Combine(aside, name), overwrite: true);
        directory.Disk.SyncDirectory();

        // A group removes a member only through a majority of its other voters, so the runs are not the only copy.
        FileInfo[] runs = new DirectoryInfo(aside).GetFiles(RunStore.Prefix + "*");
        long bytes = runs.Sum(static run => run.Length);
        if (freeBytes >= 2 * bytes) return 0;
        foreach (FileInfo run in runs) run.Delete();
        return bytes;
    }

    private static bool IsReplicaData(string name) =>
        LogSegmentNames.TryParse(name, out _) || name.EndsWith(".snap", StringComparison.Ordinal)
        || name.StartsWith(RunStore.Prefix, StringComparison.Ordinal);
}

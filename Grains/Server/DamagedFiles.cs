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
    /// <exception cref="IOException">A file cannot be moved.</exception>
    /// <exception cref="DiskException">The ledger cannot be written.</exception>
    public static void SetAside(NodeDirectory directory)
    {
        string aside = Path.Combine(directory.Path, Folder);
        ReplicaLedger ledger = ReplicaLedger.Read(directory.Disk);
        LedgerEntry[] members = [.. ledger.Entries.Where(static entry => !entry.Removed)];
        if (members.Length > 0 && Directory.Exists(aside)) Directory.Delete(aside, recursive: true);
        // The ledger comes first. A member without a log and without this note would look like a new loss.
        foreach (LedgerEntry member in members) ledger.Note(member with { Removed = true });
        Directory.CreateDirectory(aside);
        foreach (string name in directory.Disk.List().Where(IsReplicaData))
            File.Move(Path.Combine(directory.Path, name), Path.Combine(aside, name), overwrite: true);
        directory.Disk.SyncDirectory();
    }

    private static bool IsReplicaData(string name) =>
        LogSegmentNames.TryParse(name, out _) || name.EndsWith(".snap", StringComparison.Ordinal)
        || name.StartsWith(RunStore.Prefix, StringComparison.Ordinal);
}

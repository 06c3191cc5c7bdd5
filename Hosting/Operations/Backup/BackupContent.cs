namespace Quorleans.Hosting;

/// <summary>The keys that a backup saves: those of applications, and reserved keys such as grain states and reminders.</summary>
internal static class BackupContent
{
    // Records of jobs and rows of Orleans' membership table describe running processes. In another cluster they would name dead ones.
    // The records of backups, the archive and accepted losses belong to one cluster, too. Indexes are built again after a restore.
    private static readonly byte[][] Omitted =
    [
        "$mr/"u8.ToArray(), "$mr-jobs/"u8.ToArray(), "$members/"u8.ToArray(), "$backup/"u8.ToArray(), "$index/"u8.ToArray(),
        "$loss/"u8.ToArray(), "$archive/"u8.ToArray(),
    ];

    /// <summary>Whether a key belongs in a backup.</summary>
    public static bool Includes(ReadOnlySpan<byte> key) => Skip(key) is null;

    /// <summary>Returns the first position after a key and all omitted keys with its prefix; null if a backup includes the key.</summary>
    public static byte[]? Skip(ReadOnlySpan<byte> key)
    {
        foreach (byte[] prefix in Omitted)
            if (key.StartsWith(prefix)) return [.. prefix.AsSpan(..^1), (byte)(prefix[^1] + 1)];
        return null;
    }
}

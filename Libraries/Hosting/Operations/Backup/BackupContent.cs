using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The keys that a backup saves: those of applications, and reserved keys such as grain states and reminders.</summary>
internal static class BackupContent
{
    /// <summary>Whether a key belongs in a backup.</summary>
    public static bool Includes(ReadOnlySpan<byte> key) => KeyFamilies.Of(key).Backup != InBackup.Omitted;
}

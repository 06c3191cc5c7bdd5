using System.Text.Json;

namespace Quorleans.Hosting;

/// <summary>The value of <c>$backup/CLUSTER</c>, by which nodes agree on the next backup: docs/internals/on-disk-backup.md.</summary>
internal sealed record ScheduleRecord
{
    /// <summary>A node that takes a backup writes the record again at this interval.</summary>
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(10);

    /// <summary>The time without such a write after which another node takes over.</summary>
    public static readonly TimeSpan ClaimTimeout = TimeSpan.FromMinutes(1);

    // A node with full memory still accepts a value that is not larger than the old one.
    private const int PaddedBytes = 2048;
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMinutes(1), LongestRetry = TimeSpan.FromHours(1);

    /// <summary>The start of the last good backup, or else of the first attempt, in milliseconds since 1970; 0 before that.</summary>
    public long SinceMs { get; init; }

    /// <summary>The last good backup; null before the first one.</summary>
    public SavedBackup? Last { get; init; }

    /// <summary>The last attempt, if it has failed.</summary>
    public FailedBackup? Failure { get; init; }

    /// <summary>The node that takes a backup now; null if none does.</summary>
    public string? Taker { get; init; }

    /// <summary>Reads a record. A missing or malformed one is empty, which makes a backup due.</summary>
    public static ScheduleRecord Decode(ReadOnlySpan<byte> value)
    {
        try
        {
            return value.IsEmpty ? new() : JsonSerializer.Deserialize<ScheduleRecord>(value, BackupFormat.Json) ?? new();
        }
        catch (JsonException)
        {
            return new();
        }
    }

    /// <summary>Writes the record.</summary>
    public byte[] Encode()
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(this, BackupFormat.Json);
        return [.. json, .. Enumerable.Repeat((byte)' ', Math.Max(0, PaddedBytes - json.Length))];
    }

    /// <summary>Returns the time until a node should begin a backup; zero or less if it should do so now.</summary>
    /// <param name="node">The node.</param>
    /// <param name="interval">Its interval.</param>
    /// <param name="age">The age of the last good backup.</param>
    /// <param name="unchanged">The time for which the node has seen this version of the record, by its own monotonic clock.</param>
    public TimeSpan WaitOf(string node, TimeSpan interval, TimeSpan age, TimeSpan unchanged)
    {
        // Only one process runs a node, so its own claim is left from a process that has ended.
        if (Taker is not null) return Taker == node ? TimeSpan.Zero : ClaimTimeout - unchanged;
        TimeSpan wait = Failure is { } failure
            ? Min(Min(FirstRetry * (1 << Math.Clamp(failure.Count - 1, 0, 10)), LongestRetry), interval) - unchanged
            : Last is null ? TimeSpan.Zero : interval - age;
        // The series stays on one node, in case the folders are local. After a failure, another node's folder may work.
        bool isFirst = Failure is not null ? Failure.Node != node : Last is null || Last.Node == node;
        return isFirst ? wait : wait + Min(HeadStart, interval / 2);
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;
}

/// <summary>A backup that is durable.</summary>
/// <param name="Node">The node that wrote it.</param>
/// <param name="File">Its path there.</param>
/// <param name="Keys">The number of its keys.</param>
/// <param name="Bytes">The bytes of its keys and values.</param>
internal sealed record SavedBackup(string Node, string File, long Keys, long Bytes);

/// <summary>An attempt that has failed.</summary>
/// <param name="Node">The node that made it.</param>
/// <param name="Error">The error message.</param>
/// <param name="Count">The number of failures since the last good backup.</param>
internal sealed record FailedBackup(string Node, string Error, int Count);

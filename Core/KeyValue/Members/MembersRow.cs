using System.ComponentModel;

namespace Quorleans.KeyValue.Members;

/// <summary>
/// A silo's row in the membership table: the fields that the table's rules need, and an entry that only Orleans interprets. All times are in the
/// group's log time. They may be negative, because a silo can be older than the log.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembersRow
{
    /// <summary>Orleans' number for the status Dead.</summary>
    public const int Dead = 6;

    /// <summary>The silo's address with its generation: the row's key.</summary>
    public required string Silo { get; init; }

    /// <summary>The node that the silo hosts.</summary>
    public required string Node { get; init; }

    /// <summary>The silo's status, as Orleans' number.</summary>
    public required int Status { get; init; }

    /// <summary>The etag: changes with each insert and update of the row, not with heartbeats. Never reused.</summary>
    public long Etag { get; init; }

    /// <summary>The time of the last insert or update. Times within the entry are relative to it.</summary>
    public long WrittenMs { get; init; }

    /// <summary>The time of the silo's last heartbeat.</summary>
    public long AliveMs { get; init; }

    /// <summary>The time of the silo's start or the latest vote against it.</summary>
    public long SignMs { get; init; }

    /// <summary>Orleans' entry. Its memory must not change.</summary>
    public required ReadOnlyMemory<byte> Entry { get; init; }
}

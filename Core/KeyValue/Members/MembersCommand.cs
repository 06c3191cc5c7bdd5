using System.ComponentModel;

namespace Quorleans.KeyValue.Members;

/// <summary>A change of the membership table. It contains ages instead of times: the sender's clock minus the time of the event.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record MembersCommand
{
    private protected MembersCommand()
    {
    }
}

/// <summary>The common fields of an insert and an update.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record WriteRow : MembersCommand
{
    private protected WriteRow()
    {
    }

    /// <summary>A random id, the same in every retry, so that a retry gets the first attempt's answer.</summary>
    public required Guid Request { get; init; }

    /// <summary>The expected etag of the table.</summary>
    public required long TableEtag { get; init; }

    /// <summary>The new version of the table. It must be the next one.</summary>
    public required int TableVersion { get; init; }

    /// <summary>The silo's address.</summary>
    public required string Silo { get; init; }

    /// <summary>The node that the silo hosts.</summary>
    public required string Node { get; init; }

    /// <summary>Its status.</summary>
    public required int Status { get; init; }

    /// <summary>Milliseconds since the silo's last heartbeat.</summary>
    public required long AliveAgeMs { get; init; }

    /// <summary>Milliseconds since the silo's start or the latest vote against it.</summary>
    public required long SignAgeMs { get; init; }

    /// <summary>The rest of the row, which only Orleans interprets.</summary>
    public required ReadOnlyMemory<byte> Entry { get; init; }
}

/// <summary>Adds a silo's row.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record InsertRow : WriteRow;

/// <summary>Replaces a silo's row.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UpdateRow : WriteRow
{
    /// <summary>The expected etag of the row.</summary>
    public required long RowEtag { get; init; }
}

/// <summary>A silo's heartbeat. It changes neither etag nor version, and has no effect if the silo has no row.</summary>
/// <param name="Silo">The silo.</param>
/// <param name="AgeMs">Milliseconds since the heartbeat.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KeepAlive(string Silo, long AgeMs) : MembersCommand;

/// <summary>
/// Declares all earlier silos of a node dead. Only the process that holds the lock of the node's data directory may send it. So a restarted process does not wait
/// until Orleans evicts its predecessor.
/// </summary>
/// <param name="Node">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RetireNode(string Node) : MembersCommand;

/// <summary>Removes the rows of silos that have been dead and silent for a time.</summary>
/// <param name="AgeMs">That time in milliseconds.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RemoveDefunct(long AgeMs) : MembersCommand;

/// <summary>
/// Reserves the turn to join for a node's silo. Silos that join at the same time make each other's compare-and-set fail, and Orleans then pauses for seconds.
/// The turn is only an optimization: the table does not reject a silo that joins without it.
/// </summary>
/// <param name="Node">The node.</param>
/// <param name="LeaseMs">The maximum duration of the turn in milliseconds.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TakeTurn(string Node, long LeaseMs) : MembersCommand;

/// <summary>Ends the turn, because the node's silo has joined or given up.</summary>
/// <param name="Node">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record EndTurn(string Node) : MembersCommand;

/// <summary>Adds a node to the cluster, so that every process can find it. The node may start afterwards.</summary>
/// <param name="Node">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AddNode(MemberNode Node) : MembersCommand;

/// <summary>Announces a node's current address, whether the configuration file names the node or it was added. The node itself sends it when it starts.</summary>
/// <param name="Node">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlaceNode(MemberNode Node) : MembersCommand;

/// <summary>Removes a node from the cluster forever. Its process ends, and its name is never reused. The caller must ensure that the node hosts no replica.</summary>
/// <param name="Node">The node's name.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RemoveNode(string Node) : MembersCommand;

/// <summary>Adds a user, or replaces the one of that name.</summary>
/// <param name="User">The user.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PutUser(ClusterUser User) : MembersCommand;

/// <summary>Removes a user.</summary>
/// <param name="Name">The user's name.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RemoveUser(string Name) : MembersCommand;

/// <summary>Sets the nodes' common secret, unless there is one.</summary>
/// <param name="Secret">Random bytes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KeepSecret(ReadOnlyMemory<byte> Secret) : MembersCommand;

/// <summary>Removes all rows.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RemoveAll : MembersCommand;

/// <summary>The result of a command.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MembersStatus
{
    /// <summary>The command was executed.</summary>
    Done = 1,

    /// <summary>The etag of the row or table is not the expected one, or another node has the turn. Nothing changed.</summary>
    Conflict = 2,

    /// <summary>The table has no room for another row, node or name. Nothing changed.</summary>
    Full = 3,

    /// <summary>Another node has the same name or one of the ports. Nothing changed.</summary>
    Taken = 4,

    /// <summary>The name belonged to a removed node and cannot be reused. Nothing changed.</summary>
    Removed = 5,
}

/// <summary>The table, or one row of it.</summary>
/// <param name="Version">The table's version.</param>
/// <param name="Etag">The table's etag.</param>
/// <param name="Rows">The rows, by silo.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembersAnswer(int Version, long Etag, IReadOnlyList<MembersRow> Rows);

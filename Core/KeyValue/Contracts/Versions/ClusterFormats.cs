using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The cluster versions, and what each of them added to the groups' logs. Every new operation, format or rule is registered here.
/// </summary>
/// <remarks>
/// The cluster version is part of each group's replicated state. It is the highest version that all registered nodes support. A leader refuses an entry that needs a
/// higher one, so that a node with an older program can read the whole log. When every node supports the next version, the leaders raise it (<see cref="RaiseVersion"/>).
/// <para>To add a format or an operation:</para>
/// <list type="number">
/// <item>If <see cref="Newest"/> has been released, add one to it. All changes between two releases share one version.</item>
/// <item>Append the version to the list of the message below. The position in the list is the message's format number.</item>
/// <item>Write the new format only for entries that need it. Keep the old format for all others.</item>
/// <item>Add a row to the table in docs/internals/on-disk.md.</item>
/// </list>
/// <para>A state machine that changes its behaviour without a new format compares its version with a constant of this class, as the shard controller does with
/// <see cref="SessionsEnd"/>. Then all replicas change at the same entry.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClusterFormats
{
    /// <summary>The version of clusters that were created before there were cluster versions.</summary>
    public const int First = 1;

    /// <summary>The newest version that this program supports.</summary>
    public const int Newest = 8;

    /// <summary>From this version on, the shard controller forgets commands without a deadline, and snapshots name the cluster version.</summary>
    public const int SessionsEnd = 2;

    /// <summary>From this version on, keys can expire.</summary>
    public const int Expiry = 2;

    /// <summary>From this version on, prepared transactions hold leases, and shards keep the results of a commit for its client.</summary>
    public const int Holds = 3;

    /// <summary>From this version on, the token of a watch names its history. Earlier programs cannot read such a token.</summary>
    public const int WatchHistory = 3;

    /// <summary>From this version on, stores keep their items in runs on disk, and a batch uses at most 16 MiB of values.</summary>
    internal const int Runs = 4;

    /// <summary>
    /// From this version on, silos create indexes of grain states. Earlier programs would write states without their entries.
    /// </summary>
    public const int Indexes = 4;

    /// <summary>
    /// From this version on, the membership table keeps the autopilot's record, and the shard controller registers a node's new disk as
    /// soon as no group is on the old one.
    /// </summary>
    public const int Autopilot = 4;

    /// <summary>From this version on, the blocks of runs are compressed. Followers receive runs as they are.</summary>
    internal const int Compression = 5;

    /// <summary>From this version on, a damaged replica asks the others for copies.</summary>
    internal const int Repairs = 5;

    /// <summary>From this version on, a silo's reads name the term of its follower. Earlier programs refuse that frame.</summary>
    internal const int Witnesses = 8;

    /// <summary>From this version on, a shard may have a tail: the changes that the archive has not stored yet.</summary>
    internal const int Tails = 8;

    /// <summary>From this version on, the autopilot's record may have requests to stop. Earlier programs cannot read them.</summary>
    internal const int Stops = 8;

    /// <summary>From this version on, a group commits a transaction over its own shards in one phase.</summary>
    internal const int OnePhase = 8;

    /// <summary>The formats of this program.</summary>
    public static ClusterFormats Own { get; } = new();

    /// <summary>The newest version that the program reads and writes. Default: <see cref="Newest"/>; tests lower it to simulate an older program.</summary>
    public int Highest { get; init; } = Newest;

    /// <summary>
    /// The version that each format of a batch of writes needs (<see cref="KeyValueCodec"/>): 1, 2 with transactions, and from 3 on one format for the new operations of each version.
    /// </summary>
    public ImmutableArray<int> WriteBatches { get; init; } = [First, First, 2, 6, 7, OnePhase];

    /// <summary>The version that each format of a hand-off's steps needs (<see cref="Quorleans.KeyValue.HandoffCommand"/>).</summary>
    public ImmutableArray<int> HandoffCommands { get; init; } = [First];

    /// <summary>The version that each format of the shard controller's commands needs (<see cref="ControllerCodec"/>).</summary>
    public ImmutableArray<int> ControllerCommands { get; init; } = [First];

    /// <summary>The version that each kind of the membership table's commands needs, from Insert (1) to Autopilot (15).</summary>
    public ImmutableArray<int> MembersCommands { get; init; } =
        [First, First, First, First, First, First, First, First, First, First, 2, 2, 2, 2, Autopilot];

    /// <summary>The version that an entry of a replica group or of the shard controller needs.</summary>
    /// <param name="payload">The entry.</param>
    /// <returns><see cref="int.MaxValue"/> for a format that this program does not know.</returns>
    public int NeededBy(ReadOnlySpan<byte> payload) => payload switch
    {
        [KeyValueCodec.WriteBatch, var format, ..] => Find(WriteBatches, format),
        [KeyValueCodec.HandoffCommand, var format, ..] => Find(HandoffCommands, format),
        [ControllerCodec.Command, var format, ..] => Find(ControllerCommands, format),
        [TimePassed.FirstByte, ..] => Expiry,
        [TailCommand.FirstByte, ..] => Tails,
        _ => First,
    };

    /// <summary>The version that an operation in a batch of writes needs.</summary>
    /// <param name="format">The first format that may contain it.</param>
    /// <returns><see cref="int.MaxValue"/> for a format that this program does not know.</returns>
    public int NeededByWrite(byte format) => Find(WriteBatches, format);

    /// <summary>The version that an entry of the membership table needs.</summary>
    /// <param name="payload">The entry.</param>
    /// <returns><see cref="int.MaxValue"/> for a kind that this program does not know.</returns>
    public int NeededByMembers(ReadOnlySpan<byte> payload) => payload is [>= 1 and < RaiseVersion.FirstByte, ..] ? Find(MembersCommands, payload[0]) : First;

    /// <summary>The reason why a leader may not log an entry.</summary>
    /// <param name="needed">The version that the entry needs.</param>
    /// <param name="version">The group's version.</param>
    /// <returns>Null when the entry may be logged.</returns>
    public static string? Refusal(int needed, int version) => needed <= version
        ? null
        : $"The request needs cluster version {needed}; the cluster is at version {version}, because not every node runs a program that supports {needed}. Upgrade all nodes first.";

    /// <summary>Whether an error is the result of <see cref="Refusal"/>.</summary>
    internal static bool IsRefusal(string? error) => error?.Contains("The request needs cluster version", StringComparison.Ordinal) == true;

    // There is no format 0; the codec reports it.
    private static int Find(ImmutableArray<int> versions, byte format) => format == 0 ? First : format <= versions.Length ? versions[format - 1] : int.MaxValue;
}

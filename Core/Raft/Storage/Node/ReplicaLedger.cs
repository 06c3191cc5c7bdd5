using System.Collections.Immutable;
using System.ComponentModel;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorleans.Raft.Storage;

/// <summary>A current or former member on this disk.</summary>
/// <param name="Group">The group's name.</param>
/// <param name="Incarnation">The group's incarnation.</param>
/// <param name="Member">The member's id in it.</param>
/// <param name="Removed">Whether the group has removed it. If not, and there is no log, the log was lost.</param>
/// <param name="Others">For a removed member: the nodes of the group's other members, separated by blanks, to which clients are sent.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LedgerEntry(
    [property: JsonRequired] string Group, [property: JsonRequired] long Incarnation, [property: JsonRequired] int Member,
    bool Removed, string? Others = null)
{
    /// <summary>
    /// The cluster's id when the member was found to be an older copy of itself; otherwise empty. A recovery from a lost majority accepts
    /// lost writes and changes that id, which ends the mark.
    /// </summary>
    [JsonInclude, JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal Guid OutdatedIn { get; init; }
}

/// <summary>
/// The file <c>replicas.json</c>, which records the members that this disk is and was, in case the log itself is lost. A member that has started once
/// and has no log any more has lost its votes, and must never start again. Only a member with a higher id may. The ledger is written before a replica
/// answers any request. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ReplicaLedger
{
    /// <summary>The name of the file.</summary>
    public const string FileName = "replicas.json";

    private const string Temporary = FileName + ".tmp";
    private const int CurrentFormat = 1;
    private const int ChecksumBytes = 10; // a separate line: eight hexadecimal digits between line ends
    private const int MaximumBytes = 16 << 20;
    private readonly IDisk _disk;
    private readonly Lock _writing = new();
    private volatile ImmutableSortedDictionary<string, LedgerEntry> _entries = ImmutableSortedDictionary.Create<string, LedgerEntry>(StringComparer.Ordinal);

    private ReplicaLedger(IDisk disk) => _disk = disk;

    /// <summary>Reads the ledger; it is empty if there is none.</summary>
    /// <param name="disk">The node's data directory.</param>
    /// <exception cref="NodeDirectoryException">It is malformed or has a newer format.</exception>
    /// <exception cref="DiskException">It cannot be read.</exception>
    public static ReplicaLedger Read(IDisk disk)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ReplicaLedger ledger = new(disk);
        if (disk.Exists(Temporary)) disk.Delete(Temporary); // left by a crash during a write
        if (!disk.Exists(FileName)) return ledger;
        byte[] bytes = JsonFile.Read(disk, FileName, MaximumBytes, what => Malformed(disk, what));
        if (bytes.Length < ChecksumBytes || !bytes.AsSpan(bytes.Length - ChecksumBytes).SequenceEqual(Checksum(bytes.AsSpan(0, bytes.Length - ChecksumBytes))))
            throw Malformed(disk, "its checksum is wrong");
        bytes = bytes[..^ChecksumBytes];
        try
        {
            if (FileFormat.OfJson(bytes) is var format and > CurrentFormat)
                throw new NodeDirectoryException(NodeDirectoryError.NewerFormat, disk.Path,
                    $"{FileFormat.Newer($"'{Path.Combine(disk.Path, FileName)}'", format, CurrentFormat)} Use the newer program that wrote it.");
            LedgerFile file = JsonSerializer.Deserialize(bytes, LedgerJson.Default.LedgerFile) ?? throw Malformed(disk, "it is null");
            foreach (LedgerEntry entry in file.Replicas)
            {
                if (string.IsNullOrEmpty(entry.Group) || entry.Member <= 0 || ledger._entries.ContainsKey(entry.Group)) throw Malformed(disk, "an entry is invalid");
                ledger._entries = ledger._entries.Add(entry.Group, entry);
            }

            return ledger;
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException)
        {
            throw Malformed(disk, cause.Message.TrimEnd('.'), cause);
        }
    }

    /// <summary>The newest member of each group that this disk has been.</summary>
    internal IEnumerable<LedgerEntry> Entries => _entries.Values;

    /// <summary>The newest member of a group that this disk has been, or null.</summary>
    public LedgerEntry? Find(string group) => _entries.GetValueOrDefault(group);

    /// <summary>
    /// Whether this disk may become a member. The member must be newer than all earlier ones on this disk: a higher id in the same incarnation, or a
    /// later incarnation.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="member">The member's id.</param>
    public bool MayBecome(GroupId group, MemberId member) =>
        Find(group.Name) is not { } past || past.Incarnation < group.Incarnation || (past.Incarnation == group.Incarnation && past.Member < member.Value);

    /// <summary>Records a member durably and atomically.</summary>
    /// <param name="entry">The entry. It replaces the group's earlier one.</param>
    /// <exception cref="DiskException">The file cannot be written. The ledger is unchanged.</exception>
    public void Note(LedgerEntry entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        lock (_writing)
        {
            LedgerEntry? present = Find(entry.Group);
            if (entry == present) return;
            // A late mark must not replace the record of the member's removal, or of its successor.
            if (entry.OutdatedIn != Guid.Empty && present is not null && entry != present with { OutdatedIn = entry.OutdatedIn }) return;
            ImmutableSortedDictionary<string, LedgerEntry> entries = _entries.SetItem(entry.Group, entry);
            byte[] content = JsonSerializer.SerializeToUtf8Bytes(new LedgerFile(CurrentFormat, [.. entries.Values]), LedgerJson.Default.LedgerFile);
            _disk.Replace(FileName, [.. content, .. Checksum(content)]);
            _entries = entries;
        }
    }

    private static byte[] Checksum(ReadOnlySpan<byte> bytes) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\n{Crc32C.Update(uint.MaxValue, bytes):X8}\n"));

    private static NodeDirectoryException Malformed(IDisk disk, string what, Exception? inner = null) => new(
        NodeDirectoryError.Malformed, disk.Path,
        $"'{Path.Combine(disk.Path, FileName)}' cannot be understood: {what}. Restore it from a copy. Without it, it is unknown which members have run here: give the node an empty directory and replace its members.", inner);
}

/// <summary>The content of the file.</summary>
internal sealed record LedgerFile([property: JsonRequired] int FormatVersion, [property: JsonRequired] IReadOnlyList<LedgerEntry> Replicas);

/// <summary>The JSON form of <see cref="ReplicaLedger"/>.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(LedgerFile))]
internal sealed partial class LedgerJson : JsonSerializerContext;

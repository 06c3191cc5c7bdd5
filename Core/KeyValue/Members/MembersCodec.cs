using System.ComponentModel;
using System.Text;

namespace Quorleans.KeyValue.Members;

/// <summary>
/// The encoding of commands, queries and answers of the membership table (u: a number, as in <see cref="PayloadWriter"/>; z: a signed number, zigzag; s, b: a length and that
/// many bytes of text or data):
/// <code>
/// insert = 0x01 write     update = 0x02 write  u rowEtag     alive = 0x03  s silo  z age     retire = 0x04  s node     defunct = 0x05  z age     all = 0x06
/// take   = 0x07  s node  z lease     end = 0x08  s node     add = 0x09 node     remove = 0x0a  s node     place = 0x0b node
/// user   = 0x0c person     remove user = 0x0d  s name     secret = 0x0e  b secret
/// pilot  = 0x0f  entry     entry = u version  b record
/// write  = request(16)  u tableEtag  u tableVersion  s silo  s node  u status  z aliveAge  z signAge  b entry
/// node   = s name  s address  u silo  u gateway  u http  u peer
/// query  = 0x41 | 0x42  s silo | 0x43 | 0x44 | 0x45                                       person = s name  u role  b verifier
/// result = status(1)      answer = u version  u etag  u count row*      row = s silo  s node  u status  u etag  z written  z alive  z sign  b entry
/// nodes  = u version  u count node*  u count (s name)*                                    users  = u version  b secret  u count person*
/// </code>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MembersCodec
{
    private const byte Insert = 1, Update = 2, Alive = 3, Retire = 4, Defunct = 5, All = 6, Take = 7, End = 8, Add = 9, Remove = 10, Place = 11, User = 12, Unuser = 13, Secret = 14,
        ReadTable = 0x41, ReadOne = 0x42, ReadAdded = 0x43, ReadPeople = 0x44;
    private const byte Autopilot = 15, ReadRecord = 0x45;
    private const int GuidBytes = 16, MaxPort = 65535;

    /// <summary>The query for the whole table.</summary>
    public static byte[] ReadAll() => [ReadTable];

    /// <summary>The query for one row, with the table's version.</summary>
    /// <param name="silo">The silo's address.</param>
    public static byte[] ReadRow(string silo)
    {
        PayloadWriter writer = new(64);
        writer.Byte(ReadOne);
        Text(writer, silo);
        return writer.ToArray();
    }

    /// <summary>The query for the added and removed nodes.</summary>
    public static byte[] ReadNodes() => [ReadAdded];

    /// <summary>Whether a query asks for the nodes.</summary>
    public static bool IsReadNodes(ReadOnlySpan<byte> payload) => payload is [ReadAdded];

    /// <summary>The query for the users and the nodes' secret.</summary>
    public static byte[] ReadUsers() => [ReadPeople];

    /// <summary>Whether a query is the one for the users.</summary>
    public static bool IsReadUsers(ReadOnlySpan<byte> payload) => payload is [ReadPeople];

    /// <summary>The query for the autopilot's record.</summary>
    internal static byte[] ReadAutopilot() => [ReadRecord];

    /// <summary>Whether a query is the one for the autopilot's record.</summary>
    internal static bool IsReadAutopilot(ReadOnlySpan<byte> payload) => payload is [ReadRecord];

    /// <summary>Writes a command.</summary>
    public static byte[] Encode(MembersCommand command)
    {
        PayloadWriter writer = new();
        switch (command)
        {
            case InsertRow insert:
                Write(writer, Insert, insert);
                break;
            case UpdateRow update:
                Write(writer, Update, update);
                writer.Varint(update.RowEtag);
                break;
            case KeepAlive alive:
                writer.Byte(Alive);
                Text(writer, alive.Silo);
                Signed(writer, alive.AgeMs);
                break;
            case RetireNode retire:
                writer.Byte(Retire);
                Text(writer, retire.Node);
                break;
            case RemoveDefunct defunct:
                writer.Byte(Defunct);
                Signed(writer, defunct.AgeMs);
                break;
            case RemoveAll:
                writer.Byte(All);
                break;
            case TakeTurn take:
                writer.Byte(Take);
                Text(writer, take.Node);
                Signed(writer, take.LeaseMs);
                break;
            case EndTurn end:
                writer.Byte(End);
                Text(writer, end.Node);
                break;
            case AddNode add:
                writer.Byte(Add);
                Write(writer, add.Node);
                break;
            case RemoveNode remove:
                writer.Byte(Remove);
                Text(writer, remove.Node);
                break;
            case PlaceNode place:
                writer.Byte(Place);
                Write(writer, place.Node);
                break;
            case PutUser user:
                writer.Byte(User);
                Write(writer, user.User);
                break;
            case RemoveUser user:
                writer.Byte(Unuser);
                Text(writer, user.Name);
                break;
            case KeepSecret keep:
                writer.Byte(Secret);
                writer.Bytes(keep.Secret.Span);
                break;
            case PutAutopilot put:
                writer.Byte(Autopilot);
                Write(writer, put.Entry);
                break;
            default:
                throw new ArgumentException("That is not a command of the membership table.", nameof(command));
        }

        return writer.ToArray();
    }

    /// <summary>Reads a command.</summary>
    /// <param name="payload">The bytes. They may be malformed.</param>
    /// <returns>Null if the command is malformed or exceeds a limit.</returns>
    public static MembersCommand? TryReadCommand(ReadOnlyMemory<byte> payload)
    {
        if (payload.Length > MembersLimits.MaxRequestBytes) return null;
        PayloadReader reader = new(payload.Span);
        MembersCommand? command = reader.Byte() switch
        {
            Insert => ReadInsert(ref reader, payload),
            Update => ReadUpdate(ref reader, payload),
            Alive => new KeepAlive(Text(ref reader), Age(ref reader)),
            Retire => new RetireNode(Text(ref reader)),
            Defunct => new RemoveDefunct(Age(ref reader)),
            All => new RemoveAll(),
            Take => new TakeTurn(Text(ref reader), Age(ref reader)),
            End => new EndTurn(Text(ref reader)),
            Add => new AddNode(ReadNode(ref reader)),
            Remove => new RemoveNode(Text(ref reader)),
            Place => new PlaceNode(ReadNode(ref reader)),
            User => new PutUser(ReadUser(ref reader, payload)),
            Unuser => new RemoveUser(Text(ref reader)),
            Secret => new KeepSecret(Verifier(ref reader, payload)),
            Autopilot => new PutAutopilot(ReadAutopilot(ref reader, payload)),
            _ => null,
        };
        bool isNamed = command is not (WriteRow { Silo: "" } or WriteRow { Node: "" } or KeepAlive { Silo: "" } or RetireNode { Node: "" } or TakeTurn { Node: "" } or EndTurn { Node: "" }
            or AddNode { Node: { Name: "" } or { Address: "" } } or PlaceNode { Node: { Name: "" } or { Address: "" } } or RemoveNode { Node: "" } or PutUser { User.Name: "" } or RemoveUser { Name: "" } or KeepSecret { Secret.Length: 0 });
        return reader.AtEnd && isNamed ? command : null;
    }

    /// <summary>Reads a query.</summary>
    /// <param name="payload">The bytes. They may be malformed.</param>
    /// <param name="silo">The requested silo; null for all.</param>
    /// <returns>Whether it is well-formed.</returns>
    public static bool TryReadQuery(ReadOnlySpan<byte> payload, out string? silo)
    {
        PayloadReader reader = new(payload);
        byte kind = reader.Byte();
        silo = kind == ReadOne ? Text(ref reader) : null;
        return reader.AtEnd && (kind == ReadTable || (kind == ReadOne && silo!.Length > 0));
    }

    /// <summary>Writes the result of a command.</summary>
    public static byte[] Encode(MembersStatus status) => [(byte)status];

    /// <summary>Reads the result of a command.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a result.</exception>
    public static MembersStatus ReadStatus(ReadOnlySpan<byte> result) =>
        result is [>= (byte)MembersStatus.Done and <= (byte)MembersStatus.Removed] ? (MembersStatus)result[0] : throw new InvalidDataException("That is not a result of the membership table.");

    /// <summary>Writes an answer.</summary>
    public static byte[] Encode(MembersAnswer answer)
    {
        ArgumentNullException.ThrowIfNull(answer);
        PayloadWriter writer = new();
        Write(writer, answer);
        return writer.ToArray();
    }

    /// <summary>Reads an answer.</summary>
    /// <param name="payload">The bytes; the entries are slices of it.</param>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static MembersAnswer ReadAnswer(ReadOnlyMemory<byte> payload)
    {
        PayloadReader reader = new(payload.Span);
        MembersAnswer answer = Read(ref reader, payload);
        return reader.AtEnd ? answer : throw new InvalidDataException("That is not an answer of the membership table.");
    }

    /// <summary>Writes the added and removed nodes.</summary>
    public static byte[] Encode(NodesAnswer nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        PayloadWriter writer = new();
        Write(writer, nodes);
        return writer.ToArray();
    }

    /// <summary>Reads the added and removed nodes.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static NodesAnswer ReadNodes(ReadOnlySpan<byte> payload)
    {
        PayloadReader reader = new(payload);
        NodesAnswer nodes = ReadNodes(ref reader);
        return reader.AtEnd ? nodes : throw new InvalidDataException("That is not a list of nodes.");
    }

    /// <summary>Writes the users.</summary>
    public static byte[] Encode(UsersAnswer users)
    {
        ArgumentNullException.ThrowIfNull(users);
        PayloadWriter writer = new();
        Write(writer, users);
        return writer.ToArray();
    }

    /// <summary>Reads the users.</summary>
    /// <param name="payload">The bytes; verifiers are slices of it.</param>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    public static UsersAnswer ReadUsers(ReadOnlyMemory<byte> payload)
    {
        PayloadReader reader = new(payload.Span);
        UsersAnswer users = ReadUsers(ref reader, payload);
        return reader.AtEnd ? users : throw new InvalidDataException("That is not a list of users.");
    }

    /// <summary>Writes the autopilot's record.</summary>
    internal static byte[] Encode(AutopilotEntry entry)
    {
        PayloadWriter writer = new();
        Write(writer, entry);
        return writer.ToArray();
    }

    /// <summary>Reads the autopilot's record.</summary>
    /// <exception cref="InvalidDataException">It is malformed.</exception>
    internal static AutopilotEntry ReadAutopilot(ReadOnlyMemory<byte> payload)
    {
        PayloadReader reader = new(payload.Span);
        AutopilotEntry entry = ReadAutopilot(ref reader, payload);
        return reader.AtEnd ? entry : throw new InvalidDataException("That is not the autopilot's record.");
    }

    internal static void Write(PayloadWriter writer, AutopilotEntry entry)
    {
        writer.Varint(entry.Version);
        writer.Bytes(entry.Record.Span);
    }

    internal static AutopilotEntry ReadAutopilot(ref PayloadReader reader, ReadOnlyMemory<byte> source) =>
        new(reader.Varint(), Bytes(ref reader, source));

    internal static void Write(PayloadWriter writer, UsersAnswer users)
    {
        writer.Varint(users.Version);
        writer.Bytes(users.Secret.Span);
        writer.Varint((long)users.Users.Count);
        foreach (ClusterUser user in users.Users) Write(writer, user);
    }

    internal static UsersAnswer ReadUsers(ref PayloadReader reader, ReadOnlyMemory<byte> source)
    {
        long version = reader.Varint();
        ReadOnlyMemory<byte> secret = Verifier(ref reader, source);
        int count = (int)reader.Varint(MembersLimits.MaxUsers);
        List<ClusterUser> users = [];
        for (int i = 0; i < count && !reader.Failed; i++) users.Add(ReadUser(ref reader, source));
        return new UsersAnswer(version, secret, users);
    }

    private static void Write(PayloadWriter writer, ClusterUser user)
    {
        Text(writer, user.Name);
        writer.Varint((long)user.Role);
        writer.Bytes(user.Verifier.Span);
    }

    private static ClusterUser ReadUser(ref PayloadReader reader, ReadOnlyMemory<byte> source) => new(Text(ref reader), (int)reader.Varint(byte.MaxValue), Verifier(ref reader, source));

    private static ReadOnlyMemory<byte> Verifier(ref PayloadReader reader, ReadOnlyMemory<byte> source)
    {
        ReadOnlyMemory<byte> bytes = Bytes(ref reader, source);
        if (bytes.Length <= MembersLimits.MaxVerifierBytes) return bytes;
        reader.Raw(-1);
        return default;
    }

    internal static void Write(PayloadWriter writer, NodesAnswer nodes)
    {
        writer.Varint(nodes.Version);
        writer.Varint((long)nodes.Nodes.Count);
        foreach (MemberNode node in nodes.Nodes) Write(writer, node);
        writer.Varint((long)nodes.Removed.Count);
        foreach (string name in nodes.Removed) Text(writer, name);
    }

    internal static NodesAnswer ReadNodes(ref PayloadReader reader)
    {
        long version = reader.Varint();
        int count = (int)reader.Varint(MembersLimits.MaxNodes);
        List<MemberNode> nodes = [];
        for (int i = 0; i < count && !reader.Failed; i++) nodes.Add(ReadNode(ref reader));
        int names = (int)reader.Varint(MembersLimits.MaxRemovedNodes);
        List<string> removed = [];
        for (int i = 0; i < names && !reader.Failed; i++) removed.Add(Text(ref reader));
        return new NodesAnswer(version, nodes, removed);
    }

    private static void Write(PayloadWriter writer, MemberNode node)
    {
        Text(writer, node.Name);
        Text(writer, node.Address);
        foreach (int port in node.Ports) writer.Varint((long)port);
    }

    private static MemberNode ReadNode(ref PayloadReader reader) => new(Text(ref reader), Text(ref reader), Port(ref reader), Port(ref reader), Port(ref reader), Port(ref reader));

    private static int Port(ref PayloadReader reader) => (int)reader.Varint(MaxPort);

    internal static void Write(PayloadWriter writer, MembersAnswer answer)
    {
        writer.Varint((long)answer.Version);
        writer.Varint(answer.Etag);
        writer.Varint((long)answer.Rows.Count);
        foreach (MembersRow row in answer.Rows)
        {
            Text(writer, row.Silo);
            Text(writer, row.Node);
            writer.Varint((long)row.Status);
            writer.Varint(row.Etag);
            Signed(writer, row.WrittenMs);
            Signed(writer, row.AliveMs);
            Signed(writer, row.SignMs);
            writer.Bytes(row.Entry.Span);
        }
    }

    internal static MembersAnswer Read(ref PayloadReader reader, ReadOnlyMemory<byte> source)
    {
        int version = (int)reader.Varint(int.MaxValue);
        long etag = reader.Varint();
        int count = (int)reader.Varint(MembersLimits.MaxRows);
        List<MembersRow> rows = [];
        for (int i = 0; i < count && !reader.Failed; i++)
        {
            rows.Add(new MembersRow
            {
                Silo = Text(ref reader), Node = Text(ref reader), Status = (int)reader.Varint(int.MaxValue), Etag = reader.Varint(),
                WrittenMs = Signed(ref reader), AliveMs = Signed(ref reader), SignMs = Signed(ref reader), Entry = Bytes(ref reader, source),
            });
        }

        return new MembersAnswer(version, etag, rows);
    }

    private static void Write(PayloadWriter writer, byte kind, WriteRow write)
    {
        writer.Byte(kind);
        write.Request.TryWriteBytes(writer.Reserve(GuidBytes));
        writer.Varint(write.TableEtag);
        writer.Varint((long)write.TableVersion);
        Text(writer, write.Silo);
        Text(writer, write.Node);
        writer.Varint((long)write.Status);
        Signed(writer, write.AliveAgeMs);
        Signed(writer, write.SignAgeMs);
        writer.Bytes(write.Entry.Span);
    }

    private static InsertRow ReadInsert(ref PayloadReader reader, ReadOnlyMemory<byte> source) => new()
    {
        Request = Id(ref reader), TableEtag = reader.Varint(), TableVersion = (int)reader.Varint(int.MaxValue), Silo = Text(ref reader), Node = Text(ref reader),
        Status = (int)reader.Varint(byte.MaxValue), AliveAgeMs = Age(ref reader), SignAgeMs = Age(ref reader), Entry = Bytes(ref reader, source),
    };

    private static UpdateRow ReadUpdate(ref PayloadReader reader, ReadOnlyMemory<byte> source) => new()
    {
        Request = Id(ref reader), TableEtag = reader.Varint(), TableVersion = (int)reader.Varint(int.MaxValue), Silo = Text(ref reader), Node = Text(ref reader),
        Status = (int)reader.Varint(byte.MaxValue), AliveAgeMs = Age(ref reader), SignAgeMs = Age(ref reader), Entry = Bytes(ref reader, source), RowEtag = reader.Varint(),
    };

    private static Guid Id(ref PayloadReader reader)
    {
        ReadOnlySpan<byte> bytes = reader.Raw(GuidBytes);
        return bytes.IsEmpty ? Guid.Empty : new Guid(bytes);
    }

    internal static void Text(PayloadWriter writer, string text) => writer.Bytes(Encoding.UTF8.GetBytes(text));

    internal static string Text(ref PayloadReader reader)
    {
        ReadOnlySpan<byte> bytes = reader.Bytes();
        if (bytes.Length <= MembersLimits.MaxNameBytes) return Encoding.UTF8.GetString(bytes);
        reader.Raw(-1); // fails, and all that follows with it
        return "";
    }

    private static ReadOnlyMemory<byte> Bytes(ref PayloadReader reader, ReadOnlyMemory<byte> source)
    {
        int length = reader.Bytes().Length;
        if (length <= MembersLimits.MaxEntryBytes) return source.Slice(reader.Position - length, length);
        reader.Raw(-1);
        return default;
    }

    internal static void Signed(PayloadWriter writer, long value) => writer.Varint(Leb128.ZigZag(value));

    internal static long Signed(ref PayloadReader reader) => Leb128.UnZigZag((ulong)reader.Varint());

    private static long Age(ref PayloadReader reader)
    {
        long age = Signed(ref reader);
        if (age is >= -MembersLimits.MaxAgeMs and <= MembersLimits.MaxAgeMs) return age;
        reader.Raw(-1);
        return 0;
    }
}

using System.Runtime.InteropServices;
using Microsoft.AspNetCore.SignalR;

namespace Quorleans.Providers.SignalR;

/// <summary>The meaning of a <see cref="HubFrame"/>. The numbers are sent, and never change. A receiver ignores an unknown one.</summary>
internal enum FrameKind : byte
{
    /// <summary>A message for all connections.</summary>
    All = 1,

    /// <summary>A message for the named connections.</summary>
    Connections = 2,

    /// <summary>A message for the named groups.</summary>
    Groups = 3,

    /// <summary>A message for the named users.</summary>
    Users = 4,

    /// <summary>A request to add a connection, the first name, to a group, the second one.</summary>
    AddToGroup = 5,

    /// <summary>A request to remove a connection from a group.</summary>
    RemoveFromGroup = 6,

    /// <summary>A request to send a message to a connection, and to return the client's result.</summary>
    Invoke = 7,

    /// <summary>The sender does not wait for a result any more.</summary>
    Cancel = 8,

    /// <summary>The answer to a request by a process that does not have the connection.</summary>
    NotHere = 9,

    /// <summary>The answer of the process that has the connection.</summary>
    Accepted = 10,

    /// <summary>A client's result, in its own protocol.</summary>
    Result = 11,

    /// <summary>The connection has closed before its result.</summary>
    Disconnected = 12,
}

/// <summary>A message between the processes of a hub. docs/internals/on-disk-messages.md has its bytes.</summary>
/// <param name="Kind">Its meaning.</param>
/// <param name="Hub">The full name of the hub's class.</param>
internal sealed record HubFrame(FrameKind Kind, string Hub)
{
    /// <summary>The id of a request, also in its answers.</summary>
    public string Id { get; init; } = "";

    /// <summary>The connections, groups or users.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>The connections that do not get the message.</summary>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <summary>SignalR's message, once for each hub protocol.</summary>
    public IReadOnlyList<SerializedMessage> Payloads { get; init; } = [];

    /// <summary>Reads a frame. The payloads are parts of the array.</summary>
    public static HubFrame Decode(byte[] bytes)
    {
        using BinaryReader reader = new(new MemoryStream(bytes));
        return new HubFrame((FrameKind)reader.ReadByte(), reader.ReadString())
        {
            Id = reader.ReadString(),
            Names = ReadList(ReadName),
            Excluded = ReadList(ReadName),
            Payloads = ReadList(ReadPayload),
        };

        T[] ReadList<T>(Func<T> read)
        {
            T[] items = new T[reader.Read7BitEncodedInt()];
            for (int i = 0; i < items.Length; i++) items[i] = read();
            return items;
        }

        string ReadName() => new(MemoryMarshal.Cast<byte, char>(ReadBytes().Span));

        SerializedMessage ReadPayload() => new(reader.ReadString(), ReadBytes());

        ReadOnlyMemory<byte> ReadBytes()
        {
            int length = reader.Read7BitEncodedInt();
            int end = (int)reader.BaseStream.Seek(length, SeekOrigin.Current);
            return bytes.AsMemory(end - length, length);
        }
    }

    /// <summary>Returns the frame's bytes.</summary>
    public byte[] Encode()
    {
        using MemoryStream bytes = new(256 + Payloads.Sum(static payload => payload.Serialized.Length));
        using BinaryWriter writer = new(bytes);
        writer.Write((byte)Kind);
        writer.Write(Hub);
        writer.Write(Id);
        WriteList(Names);
        WriteList(Excluded);
        writer.Write7BitEncodedInt(Payloads.Count);
        foreach (SerializedMessage payload in Payloads)
        {
            writer.Write(payload.ProtocolName);
            WriteBytes(payload.Serialized.Span);
        }

        return bytes.ToArray();

        void WriteList(IReadOnlyList<string> names)
        {
            writer.Write7BitEncodedInt(names.Count);
            // A name that was cut inside of a surrogate pair has no form in UTF-8.
            foreach (string? name in names) WriteBytes(MemoryMarshal.AsBytes(name.AsSpan()));
        }

        void WriteBytes(ReadOnlySpan<byte> content)
        {
            writer.Write7BitEncodedInt(content.Length);
            bytes.Write(content);
        }
    }
}

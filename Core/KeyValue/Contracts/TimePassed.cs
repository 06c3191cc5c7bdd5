using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The entry by which a leader advances the time for keys that expire: <c>0x7d  u since  u elapsed</c>. Only a group's leader proposes it, at least once a second while there are such keys.
/// </summary>
/// <param name="SinceMs">The log time at which the leader began to measure: its last such entry, or its election.</param>
/// <param name="ElapsedMs">The time that its clock has measured since then. It may be less than the difference in log time, because log time can jump forward.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TimePassed(long SinceMs, long ElapsedMs)
{
    /// <summary>The first byte of the entry.</summary>
    public const byte FirstByte = 0x7d;

    /// <summary>Whether a payload is this entry. A node refuses it from clients.</summary>
    /// <param name="payload">The payload.</param>
    public static bool Is(ReadOnlySpan<byte> payload) => payload is [FirstByte, ..];

    /// <summary>Encodes the entry.</summary>
    public byte[] Encode()
    {
        var writer = new PayloadWriter(24);
        writer.Byte(FirstByte);
        Write(writer);
        return writer.ToArray();
    }

    /// <summary>Reads the entry.</summary>
    /// <param name="payload">The entry.</param>
    /// <param name="passed">The time that has passed.</param>
    /// <returns>False if it is malformed.</returns>
    public static bool TryRead(ReadOnlySpan<byte> payload, out TimePassed passed)
    {
        var reader = new PayloadReader(payload);
        reader.Byte();
        passed = Read(ref reader);
        return reader.AtEnd;
    }

    internal void Write(PayloadWriter writer)
    {
        writer.Varint(SinceMs);
        writer.Varint(ElapsedMs);
    }

    internal static TimePassed Read(ref PayloadReader reader) => new(reader.Varint(), reader.Varint());
}

using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The entry that raises a group's cluster version: <c>0x7e  u version</c>, the same for all state machines. Only a group's leader proposes it, and only after every node has
/// reported that it supports the version (<see cref="VersionWatch"/>).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RaiseVersion
{
    /// <summary>The first byte of the entry. No other command of any state machine begins with it.</summary>
    public const byte FirstByte = 0x7e;

    /// <summary>Whether a payload is this entry. A node refuses it from clients.</summary>
    /// <param name="payload">The payload.</param>
    public static bool Is(ReadOnlySpan<byte> payload) => payload is [FirstByte, ..];

    /// <summary>Encodes the entry.</summary>
    /// <param name="version">The new version.</param>
    public static byte[] Encode(int version)
    {
        var writer = new PayloadWriter(8);
        writer.Byte(FirstByte);
        writer.Varint((long)version);
        return writer.ToArray();
    }

    /// <summary>Reads the entry and checks that the program supports the version.</summary>
    /// <param name="payload">The entry.</param>
    /// <param name="formats">The program's formats.</param>
    /// <param name="version">The new version.</param>
    /// <returns>The error, or none.</returns>
    public static ValidationError Read(ReadOnlySpan<byte> payload, ClusterFormats formats, out int version)
    {
        ArgumentNullException.ThrowIfNull(formats);
        var reader = new PayloadReader(payload);
        reader.Byte();
        version = (int)reader.Varint(int.MaxValue);
        if (!reader.AtEnd || version < ClusterFormats.First) return KeyValueCodec.Malformed("The entry that raises the cluster version is malformed.");
        return version <= formats.Highest
            ? default
            : new ValidationError(ValidationReason.NewerVersion, $"The cluster is at version {version}; this program knows up to {formats.Highest}. Upgrade it.");
    }
}

/// <summary>A state machine whose replicated state holds the cluster version.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IVersionedMachine
{
    /// <summary>The group's cluster version, as far as this replica has applied. Any thread may read it.</summary>
    int ClusterVersion { get; }

    /// <summary>The cluster version that an entry needs.</summary>
    /// <param name="payload">The entry.</param>
    int VersionNeededBy(ReadOnlySpan<byte> payload);
}

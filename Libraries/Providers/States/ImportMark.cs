using System.Buffers.Binary;
using System.Security.Cryptography;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.States;

/// <summary>
/// Records that an import has seen a state or a reminder. A later import then tells its own copy from one that the application has changed,
/// and a deleted item from a new one. <c>MigrateFrom</c> leaves and respects the same marks.
/// </summary>
/// <remarks>
/// The key is <c>$imported/</c> and the item's key without its <c>$</c>, so both have one tag. The value, with little-endian numbers:
/// <code>
/// byte  format, 1
/// 8     the source's version of the copy
/// 8     the copy's version in the store; the second half of the write's id for an indexed state; 0 for a reminder
/// 16    the first half of the copy's SHA-256; zero for a cleared state
/// byte  the source: 0 for a database, 1 for a file
/// </code>
/// </remarks>
/// <param name="SourceVersion">The time at which the source had the item, in UTC ticks; 0 if unknown.</param>
/// <param name="Version">The copy's version in the store. A restored backup has other versions, which the hash guards against.</param>
/// <param name="Hash">The hash of the copy.</param>
/// <param name="IsOfFile">Whether the source was a file.</param>
internal readonly record struct ImportMark(long SourceVersion, long Version, UInt128 Hash, bool IsOfFile)
{
    private const byte Format = 1;
    private const int Bytes = 1 + 8 + 8 + 16 + 1;

    /// <summary>The beginning of the keys of all marks.</summary>
    public static ReadOnlySpan<byte> Root => KeyFamilies.ImportMarks.Prefix;

    /// <summary>The mark of an item that the application wrote: no import replaces it.</summary>
    public static ImportMark Foreign { get; } = new(long.MaxValue, -1, 0, false);

    /// <summary>As <see cref="Foreign"/>, for a state whose first record is the copy of <c>MigrateFrom</c>.</summary>
    public static ImportMark Copied { get; } = Foreign with { Version = -2 };

    /// <summary>As <see cref="Foreign"/>, for a state that the old provider did not have.</summary>
    public static ImportMark Created { get; } = Foreign with { Version = -3 };

    /// <summary>The key that <c>MigrateFrom</c> writes before a copy, and deletes with the mark. Only a restore reads it.</summary>
    public static byte[] IntentOf(byte[] item) => [.. KeyOf(item), .. "/intent"u8];

    /// <summary>The key of a mark's item.</summary>
    public static byte[] ItemOf(ReadOnlySpan<byte> mark) => [(byte)'$', .. mark[Root.Length..]];

    /// <summary>The key of an item's mark.</summary>
    public static byte[] KeyOf(byte[] item) => [.. Root, .. item.AsSpan(1)];

    /// <summary>The mark of a copy.</summary>
    public static ImportMark Of(long sourceVersion, bool isOfFile, long version, byte[]? content) =>
        new(sourceVersion, version, content is null ? 0 : BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(content)), isOfFile);

    /// <summary>Reads a mark. One of a newer format counts as <see cref="Foreign"/>.</summary>
    /// <returns>Null if there is none.</returns>
    public static ImportMark? Read(GetResult found)
    {
        ReadOnlySpan<byte> value = found.Value.Span;
        if (!found.Found) return null;
        return value is not ([Format, ..] and { Length: Bytes }) ? Foreign : new ImportMark(
            BinaryPrimitives.ReadInt64LittleEndian(value[1..]), BinaryPrimitives.ReadInt64LittleEndian(value[9..]),
            BinaryPrimitives.ReadUInt128LittleEndian(value[17..]), value[^1] != 0);
    }

    /// <summary>Whether the stored item is still the marked copy, and the source's item is newer.</summary>
    /// <remarks>
    /// A database never replaces a file's item. Its version is only the time of the import, so its data may be much older.
    /// </remarks>
    public bool IsOutdated(long sourceVersion, bool isOfFile, long version, byte[]? content) =>
        (isOfFile || !IsOfFile) && sourceVersion > SourceVersion && this == Of(SourceVersion, IsOfFile, version, content);

    /// <summary>Whether a content fits the marked copy. The first one in a state's history that fits is the copy.</summary>
    public bool MayBeCopy(byte[]? content) => this == Copied ? content is not null : this == Of(SourceVersion, IsOfFile, Version, content);

    /// <summary>The value in the store.</summary>
    public byte[] Encode()
    {
        byte[] value = new byte[Bytes];
        value[0] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(1), SourceVersion);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(9), Version);
        BinaryPrimitives.WriteUInt128LittleEndian(value.AsSpan(17), Hash);
        value[^1] = IsOfFile ? (byte)1 : (byte)0;
        return value;
    }
}

using System.Buffers.Binary;

namespace Quorleans.KeyValue;

/// <summary>The rules for keys that the store's tails and the archive share. A change of them needs a cluster version.</summary>
internal static class ArchivedKeys
{
    /// <summary>A key without meaning. A client writes it to get a restore point at once.</summary>
    public static ReadOnlySpan<byte> Mark => "$archive/mark"u8;

    /// <summary>The prefix of a tail's chunks. A capture answers a read of exactly this key with a <see cref="TailOrigin"/>.</summary>
    public static ReadOnlySpan<byte> Tail => "$archive/tail/"u8;

    /// <summary>The prefixes of the records of running processes and of one cluster, which a restored store must not have.</summary>
    public static byte[][] Omitted { get; } = ListOmitted();

    /// <summary>Whether a key belongs in the archive.</summary>
    public static bool Includes(ReadOnlySpan<byte> key) => KeyFamilies.Of(key).Archive == InArchive.Saved || key.SequenceEqual(Mark);

    /// <summary>Whether a key is that of a chunk. It lies in the shard of its tail, whatever the shard function says.</summary>
    public static bool IsChunk(ReadOnlySpan<byte> key) => key.Length == Tail.Length + sizeof(long) && key.StartsWith(Tail);

    /// <summary>The key of the chunk that ends with a revision.</summary>
    public static byte[] ChunkOf(long revision)
    {
        byte[] key = new byte[Tail.Length + sizeof(long)];
        Tail.CopyTo(key);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(Tail.Length), revision);
        return key;
    }

    /// <summary>
    /// The name of a key's family: the keys from which its archived patches may copy. A grain's states and their parts are one family,
    /// and any other key is alone.
    /// </summary>
    public static ReadOnlySpan<byte> FamilyOf(ReadOnlySpan<byte> key) => GrainLength(key) is > 0 and int length ? key[..length] : key;

    /// <summary>The keys of a key's family.</summary>
    public static KeyRange RangeOfFamily(ReadOnlySpan<byte> key) =>
        GrainLength(key) is > 0 and int length ? KeyRange.OfPrefix(key[..length]) : KeyRange.OfKey(key);

    private static byte[][] ListOmitted()
    {
        List<byte[]> prefixes = [];
        foreach (KeyFamily family in KeyFamilies.All)
        {
            if (family.Archive == InArchive.Omitted) prefixes.Add(family.Prefix.ToArray());
        }

        return [.. prefixes];
    }

    private static int GrainLength(ReadOnlySpan<byte> key) => key.StartsWith(KeyFamilies.States.Prefix) ? key.IndexOf((byte)'}') + 1 : 0;
}

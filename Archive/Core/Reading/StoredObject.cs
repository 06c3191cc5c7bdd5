namespace Quorleans.Archive;

/// <summary>An object whose header was read and checked.</summary>
internal sealed class StoredObject
{
    public StoredObject(ObjectSeal seal, ObjectHeader header)
    {
        (Seal, Header, Offsets) = (seal, header, new long[header.Blocks.Length + 1]);
        Offsets[0] = ObjectSeal.PrefixBytes + seal.HeaderBytes;
        for (int i = 0; i < header.Blocks.Length; i++) Offsets[i + 1] = Offsets[i] + header.Blocks[i].Length;
    }

    public ObjectSeal Seal { get; }

    public ObjectHeader Header { get; }

    /// <summary>The offset of each block, and of the object's end.</summary>
    public long[] Offsets { get; }

    public string Name => Seal.Name;

    /// <summary>The numbers in its name.</summary>
    public ObjectName Numbers => field ??= ObjectName.Parse(Name)!;

    /// <summary>Its size in bytes.</summary>
    public long Length => Offsets[^1];
}

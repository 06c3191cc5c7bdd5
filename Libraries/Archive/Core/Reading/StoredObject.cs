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

    /// <summary>Whether its changes follow those of another segment or pack without a gap.</summary>
    public bool Continues(StoredObject previous) => Numbers.First <= previous.Numbers.Last + 1 && Follows(previous, previous.Header.To);

    /// <summary>Whether it has the first changes that a base may lack.</summary>
    public bool Begins(StoredObject basis) => Numbers.Contains(basis.Numbers.First) && Follows(basis, basis.Header.From);

    private bool Follows(StoredObject other, long[] revisions) => Header.Run == other.Header.Run
        && revisions.Length == Header.From.Length && revisions.Zip(Header.From).All(static pair => pair.First >= pair.Second);
}

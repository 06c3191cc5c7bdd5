using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The status of a shard in an answer. The numbers are part of messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ChangesStatus : byte
{
    /// <summary>All wanted changes up to the named revision are in the answer.</summary>
    Ok = 0,

    /// <summary>This node cannot answer for the shard, or another one answers sooner.</summary>
    Elsewhere = 1,

    /// <summary>The next change is not in this node's window. Another replica may have it.</summary>
    Behind = 2,

    /// <summary>The position is later than the shard itself: it comes from another cluster.</summary>
    Ahead = 3,
}

/// <summary>
/// Encodes the answer to a <see cref="ChangesRequest"/>. A shard without a part has nothing new. Layout:
/// <code>
/// answer = 0x01 (format)  part*
/// part   = u shard  change*  0x00  flags(1 byte)  u to  [u head]  [bytes node]
/// change = kind(1 byte)  [u lifetime]  u revision  bytes key  [bytes value]          no value with Delete
///   kind:  0x80 is added before a lifetime in milliseconds. Only the archive asks for those
///   flags: 0 Ok, 1 Elsewhere, 2 Behind, 3 Ahead; 0x04 with the shard's revision at a linearizable read; 0x08 with the node that is to be asked next;
///          0x10 more of the state follows after its last key in this part, or after the last known one if there is none;
///          0x20 with Elsewhere: a transaction has locked a wanted key, so the watch cannot begin yet
/// </code>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ChangesAnswerBuilder
{
    internal const byte Format = 1, HasHead = 0x04, HasNode = 0x08, HasMore = 0x10, IsLocked = 0x20, StatusMask = 0x03;
    internal const byte HasLifetime = 0x80;
    private readonly PayloadWriter _writer = new();
    private int _start;

    /// <summary>The answer without news.</summary>
    public static byte[] Nothing { get; } = [Format];

    /// <summary>The answer's length so far.</summary>
    public int Length => _writer.Length;

    /// <summary>Whether no shard has a part.</summary>
    public bool IsEmpty => _writer.Length <= 1;

    /// <summary>Starts an answer.</summary>
    public void Begin()
    {
        _writer.Clear();
        _writer.Byte(Format);
    }

    /// <summary>Starts a shard's part.</summary>
    /// <param name="shard">The shard.</param>
    public void BeginPart(ShardId shard)
    {
        _start = _writer.Length;
        _writer.Varint((long)shard.Value);
    }

    /// <summary>Adds a change.</summary>
    /// <param name="kind">Its kind.</param>
    /// <param name="revision">The shard's revision after it.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, or the bytes that were appended; ignored with Delete.</param>
    public void Add(ChangeKind kind, long revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add(kind, revision, key, value, 0);

    /// <summary>Adds a change, with the remaining lifetime of its key; 0 if it has none.</summary>
    internal void Add(ChangeKind kind, long revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lifetimeMs)
    {
        _writer.Byte((byte)((byte)kind | (lifetimeMs > 0 ? HasLifetime : 0)));
        if (lifetimeMs > 0) _writer.Varint(lifetimeMs);
        _writer.Varint(revision);
        _writer.Bytes(key);
        if (kind != ChangeKind.Delete) _writer.Bytes(value);
    }

    /// <summary>Ends the part.</summary>
    /// <param name="status">The status of the shard.</param>
    /// <param name="to">The revision up to which the shard's changes are in the answer, or were known before.</param>
    /// <param name="head">The shard's revision at a linearizable read; negative: there was none.</param>
    /// <param name="node">The node that is to be asked next; null: this one.</param>
    /// <param name="hasMore">Whether more of the state follows.</param>
    public void EndPart(ChangesStatus status, long to, long head = -1, string? node = null, bool hasMore = false) =>
        End((int)status | (hasMore ? HasMore : 0), to, head, node);

    /// <summary>Ends the part of a shard in which a watch cannot begin yet, because a transaction has locked a wanted key.</summary>
    /// <param name="to">The revision up to which the shard's changes were known before.</param>
    /// <param name="node">The node that is to be asked next; null: this one.</param>
    internal void EndLockedPart(long to, string? node) => End((int)ChangesStatus.Elsewhere | IsLocked, to, head: -1, node);

    /// <summary>Removes the part that was begun, because it is empty.</summary>
    public void DropPart() => _writer.Truncate(_start);

    /// <summary>The encoded answer in an array of its own.</summary>
    public byte[] ToArray() => _writer.ToArray();

    private void End(int flags, long to, long head, string? node)
    {
        _writer.Byte((byte)ChangeKind.None);
        _writer.Byte((byte)(flags | (head >= 0 ? HasHead : 0) | (node is null ? 0 : HasNode)));
        _writer.Varint(to);
        if (head >= 0) _writer.Varint(head);
        if (node is not null) _writer.Bytes(System.Text.Encoding.UTF8.GetBytes(node));
    }
}

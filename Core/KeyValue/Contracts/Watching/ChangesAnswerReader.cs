using System.ComponentModel;
using System.Text;

namespace Quorleans.KeyValue;

/// <summary>A change as it is read from an answer; key and value are slices of it.</summary>
/// <param name="Kind">Its kind.</param>
/// <param name="Revision">The shard's revision after it; of a State, the key's version.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value, or the bytes that were appended.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ShardChange(ChangeKind Kind, long Revision, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The time after which the key of a put expires, if the request has asked for it; otherwise 0.</summary>
    internal long LifetimeMs { get; init; }
}

/// <summary>The end of a shard's part; see <see cref="ChangesAnswerBuilder.EndPart"/>.</summary>
/// <param name="Status">The status of the shard.</param>
/// <param name="To">The revision up to which the changes are known now.</param>
/// <param name="Head">The shard's revision at a linearizable read; -1 if there was none.</param>
/// <param name="Node">The node that is to be asked next; null: the same.</param>
/// <param name="HasMore">Whether more of the state follows.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ChangesEnd(ChangesStatus Status, long To, long Head, string? Node, bool HasMore)
{
    /// <summary>With <see cref="ChangesStatus.Elsewhere"/>: the node serves the shard, but a transaction has locked a wanted key.</summary>
    public bool IsLocked { get; init; }
}

/// <summary>Reads the answer to a <see cref="ChangesRequest"/> without copying. For each part call <see cref="TryReadChange"/> until it returns false, then <see cref="End"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct ChangesAnswerReader
{
    private readonly ReadOnlyMemory<byte> _payload;
    private PayloadReader _reader;

    /// <summary>Opens an answer.</summary>
    /// <param name="payload">The encoded answer.</param>
    public ChangesAnswerReader(ReadOnlyMemory<byte> payload)
    {
        _payload = payload;
        _reader = new PayloadReader(payload.Span);
        IsMalformed = _reader.Byte() != ChangesAnswerBuilder.Format;
    }

    /// <summary>Whether the answer cannot be read any further.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>Reads the beginning of the next part.</summary>
    /// <param name="shard">The shard.</param>
    /// <returns>False after the last part, or if the answer is malformed.</returns>
    public bool TryReadPart(out ShardId shard)
    {
        shard = default;
        if (IsMalformed || _reader.AtEnd) return false;
        shard = new ShardId((int)_reader.Varint(ShardFunction.MaxShards - 1));
        IsMalformed = _reader.Failed;
        return !IsMalformed;
    }

    /// <summary>Reads the part's next change.</summary>
    /// <param name="change">The change.</param>
    /// <returns>False after the last one, or if the answer is malformed.</returns>
    public bool TryReadChange(out ShardChange change)
    {
        change = default;
        byte first = _reader.Byte();
        var kind = (ChangeKind)(first & ~ChangesAnswerBuilder.HasLifetime);
        if (first == 0 || IsMalformed) return false;
        long lifetimeMs = first >= ChangesAnswerBuilder.HasLifetime ? _reader.Varint() : 0;
        long revision = _reader.Varint();
        ReadOnlyMemory<byte> key = Bytes();
        ReadOnlyMemory<byte> value = kind == ChangeKind.Delete ? default : Bytes();
        IsMalformed = _reader.Failed || kind is ChangeKind.None or > ChangeKind.State;
        change = new ShardChange(kind, revision, key, value) { LifetimeMs = lifetimeMs };
        return !IsMalformed;
    }

    /// <summary>Reads the end of the part.</summary>
    public ChangesEnd End()
    {
        byte flags = _reader.Byte();
        long to = _reader.Varint();
        long head = (flags & ChangesAnswerBuilder.HasHead) != 0 ? _reader.Varint() : -1;
        string? node = (flags & ChangesAnswerBuilder.HasNode) != 0 ? Encoding.UTF8.GetString(_reader.Bytes()) : null;
        IsMalformed |= _reader.Failed;
        var status = (ChangesStatus)(flags & ChangesAnswerBuilder.StatusMask);
        return new ChangesEnd(status, to, head, node, (flags & ChangesAnswerBuilder.HasMore) != 0)
        {
            IsLocked = (flags & ChangesAnswerBuilder.IsLocked) != 0,
        };
    }

    private ReadOnlyMemory<byte> Bytes()
    {
        int length = _reader.Bytes().Length;
        return _payload.Slice(_reader.Position - length, length);
    }
}

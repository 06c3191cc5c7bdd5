using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The keys from one key up to another, in byte order.</summary>
/// <param name="from">The first key, inclusive; empty for no lower bound. Not copied.</param>
/// <param name="to">The end, exclusive; empty for no upper bound. Not copied.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly struct KeyRange(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> to)
{
    /// <summary>All keys.</summary>
    public static KeyRange All => default;

    /// <summary>The first key, inclusive; empty for no lower bound.</summary>
    public ReadOnlyMemory<byte> From => from;

    /// <summary>The end, exclusive; empty for no upper bound.</summary>
    public ReadOnlyMemory<byte> To => to;

    /// <summary>Whether no key is in the range.</summary>
    public bool IsEmpty => !to.IsEmpty && from.Span.SequenceCompareTo(to.Span) >= 0;

    /// <summary>Whether the range holds exactly one key, <see cref="From"/>.</summary>
    public bool IsKey => to.Length == from.Length + 1 && to.Span[^1] == 0 && to.Span.StartsWith(from.Span);

    /// <summary>Whether the range holds exactly the keys that begin with <see cref="From"/>.</summary>
    public bool IsPrefix => to.Span.SequenceEqual(EndOf(from.Span));

    /// <summary>The range of one key.</summary>
    /// <param name="key">The key.</param>
    public static KeyRange OfKey(ReadOnlySpan<byte> key) => new(key.ToArray(), (byte[])[.. key, 0]);

    /// <summary>The range of all keys with a prefix.</summary>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    public static KeyRange OfPrefix(ReadOnlySpan<byte> prefix) => new(prefix.ToArray(), EndOf(prefix));

    /// <summary>The keys that are in both ranges.</summary>
    /// <param name="other">The other range.</param>
    public KeyRange Intersect(KeyRange other)
    {
        ReadOnlyMemory<byte> first = from.Span.SequenceCompareTo(other.From.Span) >= 0 ? from : other.From;
        return new KeyRange(first, CompareEnds(to, other.To) <= 0 ? to : other.To);
    }

    /// <summary>Whether a key is in the range.</summary>
    /// <param name="key">The key.</param>
    public bool Contains(ReadOnlySpan<byte> key) => key.SequenceCompareTo(from.Span) >= 0 && (to.IsEmpty || key.SequenceCompareTo(to.Span) < 0);

    /// <summary>Whether every key of another range is in this one.</summary>
    /// <param name="other">The other range.</param>
    public bool Contains(KeyRange other) => other.IsEmpty || (from.Span.SequenceCompareTo(other.From.Span) <= 0 && CompareEnds(other.To, to) <= 0);

    /// <summary>Finds the shard of all keys of the range, if there is only one. This is so for a single key, and for a prefix with a whole <c>{tag}</c>.</summary>
    /// <param name="shards">The cluster's shard function.</param>
    /// <param name="shard">The shard.</param>
    public bool TryGetShard(ShardFunction shards, out ShardId shard)
    {
        ArgumentNullException.ThrowIfNull(shards);
        if (IsKey)
        {
            shard = shards.Of(from.Span);
            return true;
        }

        // All keys between two keys begin with what these have in common.
        int common = IsPrefix ? from.Length : from.Span.CommonPrefixLength(to.Span);
        return shards.TryOfPrefix(from.Span[..common], out shard);
    }

    /// <summary>Compares two ends. An empty one is after all others.</summary>
    internal static int CompareEnds(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) =>
        left.IsEmpty || right.IsEmpty ? left.IsEmpty.CompareTo(right.IsEmpty) : left.Span.SequenceCompareTo(right.Span);

    // The first key after all that begin with the prefix; empty if there is none.
    private static byte[] EndOf(ReadOnlySpan<byte> prefix)
    {
        prefix = prefix.TrimEnd((byte)0xFF);
        if (prefix.IsEmpty) return [];
        byte[] end = prefix.ToArray();
        end[^1]++;
        return end;
    }
}

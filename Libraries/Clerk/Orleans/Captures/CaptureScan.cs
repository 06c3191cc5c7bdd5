using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>A range of keys to read from a <see cref="StoreCapture"/>.</summary>
public sealed record CaptureScan
{
    /// <summary>Only keys with this prefix; empty for all.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init => field = value.ToArray(); }

    /// <summary>The first key, inclusive; empty for no lower bound.</summary>
    public ReadOnlyMemory<byte> From { get; init => field = value.ToArray(); }

    /// <summary>The end, exclusive; empty for no upper bound.</summary>
    public ReadOnlyMemory<byte> To { get; init => field = value.ToArray(); }

    /// <summary>Whether the last key comes first.</summary>
    public bool IsReverse { get; init; }

    /// <summary>Whether values are left out. They are not transferred then.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Whether only the keys of each shard must be in order, and those of one tag together.</summary>
    internal bool MayGoByShard { get; init; }

    internal KeyRange Range => KeyRange.OfPrefix(Prefix.Span).Intersect(new KeyRange(From, To));

    internal bool ShowsSystemKeys => Prefix.Span is [(byte)'$', ..] || From.Span is [(byte)'$', ..];
}

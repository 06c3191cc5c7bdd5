using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A shard: a part of the key space, numbered from 0.</summary>
/// <param name="Value">The number.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ShardId(int Value) : IComparable<ShardId>
{
    /// <inheritdoc/>
    public int CompareTo(ShardId other) => Value.CompareTo(other.Value);

    /// <summary>Whether <paramref name="left"/> comes first.</summary>
    public static bool operator <(ShardId left, ShardId right) => left.Value < right.Value;

    /// <summary>Whether <paramref name="left"/> comes later.</summary>
    public static bool operator >(ShardId left, ShardId right) => left.Value > right.Value;

    /// <summary>Whether <paramref name="left"/> comes first or they are equal.</summary>
    public static bool operator <=(ShardId left, ShardId right) => left.Value <= right.Value;

    /// <summary>Whether <paramref name="left"/> comes later or they are equal.</summary>
    public static bool operator >=(ShardId left, ShardId right) => left.Value >= right.Value;

    /// <inheritdoc/>
    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}

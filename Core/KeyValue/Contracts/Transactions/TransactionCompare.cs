using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The property of a key that a transaction compares. The numbers are part of logs and messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CompareTarget : byte
{
    /// <summary>No comparison; never encoded.</summary>
    None = 0,

    /// <summary>The key's version; 0 when it is missing.</summary>
    Version = 1,

    /// <summary>The key's value, byte by byte. Every comparison with a missing key is false, <see cref="CompareOperator.NotEqual"/> too.</summary>
    Value = 2,
}

/// <summary>How a transaction compares. The numbers are part of the formats of logs and messages.</summary>
public enum CompareOperator : byte
{
    /// <summary>No comparison; never encoded.</summary>
    None = 0,

    /// <summary>They are the same.</summary>
    Equal = 1,

    /// <summary>They differ.</summary>
    NotEqual = 2,

    /// <summary>The key's is smaller than the one given.</summary>
    Less = 3,

    /// <summary>The key's is larger than the one given.</summary>
    Greater = 4,
}

/// <summary>One comparison of a transaction, as the Clerk sends it.</summary>
/// <param name="Target">The compared property of the key.</param>
/// <param name="Version">The number to compare a version with.</param>
/// <param name="Value">The bytes to compare a value with.</param>
public readonly record struct TransactionCompare(
    ReadOnlyMemory<byte> Key, CompareTarget Target, CompareOperator Operator, long Version, ReadOnlyMemory<byte> Value)
{
    /// <summary>Whether it is true.</summary>
    /// <param name="version">The key's version; 0 when it is missing.</param>
    public bool Holds(long version, ReadOnlySpan<byte> value) =>
        new TransactionCompareView { Target = Target, Operator = Operator, Version = Version, Value = Value.Span }.Holds(version, value);
}

/// <summary>One comparison as it is read; its bytes are slices of the transaction.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct TransactionCompareView
{
    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; internal set; }

    /// <summary>See <see cref="TransactionCompare.Target"/>.</summary>
    public CompareTarget Target { get; internal set; }

    /// <summary>See <see cref="TransactionCompare.Operator"/>.</summary>
    public CompareOperator Operator { get; internal set; }

    /// <summary>See <see cref="TransactionCompare.Version"/>.</summary>
    public long Version { get; internal set; }

    /// <summary>See <see cref="TransactionCompare.Value"/>.</summary>
    public ReadOnlySpan<byte> Value { get; internal set; }

    /// <summary>Whether it is true.</summary>
    /// <param name="version">The key's version; 0 when it is missing.</param>
    /// <param name="value">The key's value.</param>
    public readonly bool Holds(long version, ReadOnlySpan<byte> value)
    {
        if (Target == CompareTarget.Value && version == 0) return false;
        int order = Target == CompareTarget.Version ? version.CompareTo(Version) : value.SequenceCompareTo(Value);
        return Operator switch
        {
            CompareOperator.Equal => order == 0,
            CompareOperator.NotEqual => order != 0,
            CompareOperator.Less => order < 0,
            _ => order > 0,
        };
    }
}

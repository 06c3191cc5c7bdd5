using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Comparisons for a <see cref="Txn"/>. They apply to the state before the transaction.</summary>
/// <remarks>
/// Text is encoded as UTF-8. Text with an unpaired surrogate throws <see cref="ClerkException"/> with <see cref="ClerkError.Invalid"/>.
/// Bytes are copied.
/// </remarks>
public static class When
{
    /// <summary>The key has a value.</summary>
    public static TransactionCompare Exists(string key) => Version(key, CompareOperator.NotEqual, 0);

    /// <summary>The key has no value.</summary>
    public static TransactionCompare Missing(string key) => Version(key, CompareOperator.Equal, 0);

    /// <summary>The key has this version; 0: it has no value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The version is negative.</exception>
    public static TransactionCompare Version(string key, long version) => Version(key, CompareOperator.Equal, version);

    /// <summary>Compares the key's version.</summary>
    /// <param name="key">The key; without a value its version is 0.</param>
    /// <exception cref="ArgumentOutOfRangeException">The version is negative.</exception>
    public static TransactionCompare Version(string key, CompareOperator compare, long version) =>
        Version(ClerkText.Encode(key, nameof(key)), compare, version);

    /// <summary>The key has this value.</summary>
    public static TransactionCompare Value(string key, string value) => Value(key, CompareOperator.Equal, value);

    /// <summary>Compares the key's value, byte by byte. Every comparison with a missing key is false, <see cref="CompareOperator.NotEqual"/> too.</summary>
    public static TransactionCompare Value(string key, CompareOperator compare, string value) =>
        Value(ClerkText.Encode(key, nameof(key)), compare, ClerkText.Encode(value, nameof(value)));

    /// <inheritdoc cref="Version(string, CompareOperator, long)"/>
    public static TransactionCompare Version(ReadOnlyMemory<byte> key, CompareOperator compare, long version)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(version);
        return new TransactionCompare(key.ToArray(), CompareTarget.Version, compare, version, default);
    }

    /// <inheritdoc cref="Value(string, CompareOperator, string)"/>
    public static TransactionCompare Value(ReadOnlyMemory<byte> key, CompareOperator compare, ReadOnlyMemory<byte> value) =>
        new(key.ToArray(), CompareTarget.Value, compare, 0, value.ToArray());
}

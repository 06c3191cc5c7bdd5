using System.Buffers.Binary;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Operations for a <see cref="Txn"/>.</summary>
/// <remarks>
/// Text is encoded as UTF-8. Text with an unpaired surrogate throws <see cref="ClerkException"/> with <see cref="ClerkError.Invalid"/>.
/// Bytes are copied. The constructor of <see cref="TransactionStep"/> saves that copy for memory that never changes.
/// </remarks>
public static class Do
{
    /// <summary>Sets a key.</summary>
    public static TransactionStep Put(string key, string value) => Put(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)));

    /// <summary>Appends to a key's value, or to the empty value if there is none. If the new value exceeds the limit, the whole transaction fails.</summary>
    public static TransactionStep Append(string key, string value) =>
        Append(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)));

    /// <summary>Removes a key.</summary>
    public static TransactionStep Delete(string key) => Delete(ClerkText.Encode(key, nameof(key)));

    /// <summary>Reads a key, including changes by earlier operations of the transaction.</summary>
    public static TransactionStep Get(string key) => Get(ClerkText.Encode(key, nameof(key)));

    /// <summary>Adds to a number, which is the key's value as decimal text. A missing key counts as 0. The result's value is the sum.</summary>
    /// <param name="amount">The number to add; negative to subtract.</param>
    public static TransactionStep Increment(string key, long amount = 1) => Increment(ClerkText.Encode(key, nameof(key)), amount);

    /// <summary>Sets a key only if it has no value.</summary>
    public static TransactionStep PutIfAbsent(string key, string value) => PutIfAbsent(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)));

    /// <summary>Appends to a key's value, unless that would become longer than a limit.</summary>
    /// <param name="maxBytes">The maximum length of the new value, in bytes.</param>
    public static TransactionStep Append(string key, string value, int maxBytes) => Append(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)), maxBytes);

    /// <summary>Sets a key that expires. A later put removes the expiry; appends and increments do not.</summary>
    /// <param name="timeToLive">The key is removed after this time: 1 ms to ten years.</param>
    public static TransactionStep Put(string key, string value, TimeSpan timeToLive) => Put(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)), timeToLive);

    /// <summary>Sets a key that expires with a lease.</summary>
    /// <param name="lease">The lease's number. It must have been granted in the key's shard (<see cref="Grant"/>).</param>
    public static TransactionStep Put(string key, string value, long lease) => Put(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)), lease);

    /// <summary>Begins a lease in a key's shard, or renews it.</summary>
    /// <param name="key">The key, which does not change.</param>
    /// <param name="lease">The lease's number, above 0: a random one that was never used.</param>
    /// <param name="timeToLive">The lease ends after this time without a renewal.</param>
    public static TransactionStep Grant(ReadOnlyMemory<byte> key, long lease, TimeSpan timeToLive)
    {
        byte[] time = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(time, Milliseconds(timeToLive));
        return Copy(OperationKind.GrantLease, key, time, lease);
    }

    /// <summary>Removes a key. The result has the value that it had.</summary>
    public static TransactionStep GetAndDelete(string key) => GetAndDelete(ClerkText.Encode(key, nameof(key)));

    /// <inheritdoc cref="Increment(string, long)"/>
    public static TransactionStep Increment(ReadOnlyMemory<byte> key, long amount = 1) =>
        Copy(OperationKind.Increment, key, default, amount);

    /// <inheritdoc cref="PutIfAbsent(string, string)"/>
    public static TransactionStep PutIfAbsent(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) =>
        Copy(OperationKind.PutIfAbsent, key, value);

    /// <inheritdoc cref="Append(string, string, int)"/>
    public static TransactionStep Append(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int maxBytes) =>
        Copy(OperationKind.AppendLimited, key, value, maxBytes);

    /// <inheritdoc cref="Put(string, string, TimeSpan)"/>
    public static TransactionStep Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan timeToLive) =>
        Copy(OperationKind.PutExpiring, key, value, Milliseconds(timeToLive));

    /// <inheritdoc cref="Put(string, string, long)"/>
    public static TransactionStep Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long lease) =>
        Copy(OperationKind.PutLeased, key, value, lease);

    /// <inheritdoc cref="GetAndDelete(string)"/>
    public static TransactionStep GetAndDelete(ReadOnlyMemory<byte> key) => Copy(OperationKind.GetAndDelete, key, default);

    /// <inheritdoc cref="Put(string, string)"/>
    public static TransactionStep Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => Copy(OperationKind.Put, key, value);

    /// <inheritdoc cref="Append(string, string)"/>
    public static TransactionStep Append(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => Copy(OperationKind.Append, key, value);

    /// <inheritdoc cref="Delete(string)"/>
    public static TransactionStep Delete(ReadOnlyMemory<byte> key) => Copy(OperationKind.Delete, key, default);

    /// <inheritdoc cref="Get(string)"/>
    public static TransactionStep Get(ReadOnlyMemory<byte> key) => Copy(OperationKind.Get, key, default);

    private static TransactionStep Copy(OperationKind kind, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long number = 0) =>
        new(kind, key.ToArray(), value.ToArray()) { Number = number };

    // Rounded up, so that a key never expires early.
    private static long Milliseconds(TimeSpan time) => (long)Math.Ceiling(time.TotalMilliseconds);
}

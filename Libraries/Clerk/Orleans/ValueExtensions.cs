using System.Globalization;

namespace Quorleans.Clerk;

/// <summary>Operations on a key's value. Each happens in one step and exactly once. <see cref="Do"/> has the same for transactions.</summary>
/// <remarks>
/// A cancelled token ends the wait with <see cref="OperationCanceledException"/>. The outcome of a write is then unknown.
/// </remarks>
public static class ValueExtensions
{
    /// <summary>Adds to a number, which is the key's value as decimal text. A missing key counts as 0.</summary>
    /// <param name="amount">The number to add; negative to subtract.</param>
    /// <returns>The sum.</returns>
    /// <exception cref="ClerkException">The operation failed: among others <see cref="ClerkError.NotANumber"/> and <see cref="ClerkError.Overflow"/>, which change nothing.</exception>
    public static async Task<long> IncrementAsync(this IClerk clerk, ReadOnlyMemory<byte> key, long amount = 1, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        TxnStepResult result = await clerk.ExecuteAsync(Do.Increment(key, amount), cancellationToken).ConfigureAwait(false);
        return long.Parse(result.Value.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
    }

    /// <inheritdoc cref="IncrementAsync(IClerk, ReadOnlyMemory{byte}, long, CancellationToken)"/>
    public static Task<long> IncrementAsync(this IClerk clerk, string key, long amount = 1, CancellationToken cancellationToken = default) =>
        clerk.IncrementAsync(ClerkText.Encode(key, nameof(key)), amount, cancellationToken);

    /// <summary>Sets a key only if it has no value.</summary>
    /// <returns>Whether it was set, and the key's current version.</returns>
    /// <exception cref="ClerkException">The operation failed.</exception>
    public static Task<CompareAndSetResult> PutIfAbsentAsync(this IClerk clerk, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        ExecuteAsync(clerk, Do.PutIfAbsent(key, value), cancellationToken);

    /// <inheritdoc cref="PutIfAbsentAsync(IClerk, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static Task<CompareAndSetResult> PutIfAbsentAsync(this IClerk clerk, string key, string value, CancellationToken cancellationToken = default) =>
        ExecuteAsync(clerk, Do.PutIfAbsent(key, value), cancellationToken);

    /// <summary>Appends to a key's value, or to the empty value if there is none, unless the value would become longer than a limit.</summary>
    /// <param name="maxBytes">The maximum length of the new value, in bytes.</param>
    /// <returns>Whether it was appended, and the key's current version.</returns>
    /// <exception cref="ClerkException">The operation failed.</exception>
    public static Task<CompareAndSetResult> AppendAsync(
        this IClerk clerk, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int maxBytes, CancellationToken cancellationToken = default) =>
        ExecuteAsync(clerk, Do.Append(key, value, maxBytes), cancellationToken);

    /// <inheritdoc cref="AppendAsync(IClerk, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, int, CancellationToken)"/>
    public static Task<CompareAndSetResult> AppendAsync(this IClerk clerk, string key, string value, int maxBytes, CancellationToken cancellationToken = default) =>
        ExecuteAsync(clerk, Do.Append(key, value, maxBytes), cancellationToken);

    /// <summary>
    /// Sets a key that expires. In a healthy cluster it is removed at most a second late, and early only if the leader's clock runs too
    /// fast. Another put removes the expiry; appends and increments do not.
    /// </summary>
    /// <param name="timeToLive">The key is removed after this time: 1 ms to ten years.</param>
    /// <returns>The value's new version.</returns>
    /// <exception cref="ClerkException">The operation failed.</exception>
    public static async Task<long> PutAsync(
        this IClerk clerk, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan timeToLive, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return (await clerk.ExecuteAsync(Do.Put(key, value, timeToLive), cancellationToken).ConfigureAwait(false)).Version;
    }

    /// <inheritdoc cref="PutAsync(IClerk, ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, TimeSpan, CancellationToken)"/>
    public static Task<long> PutAsync(this IClerk clerk, string key, string value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        clerk.PutAsync(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)), timeToLive, cancellationToken);

    /// <summary>Removes a key and returns the value that it had.</summary>
    /// <returns>The value and its version, or not found (version 0).</returns>
    /// <exception cref="ClerkException">The operation failed: among others <see cref="ClerkError.ResultTooLarge"/> for a value above 256 KiB, which stays.</exception>
    public static async Task<GetResult> GetAndDeleteAsync(this IClerk clerk, ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        TxnStepResult result = await clerk.ExecuteAsync(Do.GetAndDelete(key), cancellationToken).ConfigureAwait(false);
        return new GetResult(result.Found, result.Value, result.Version);
    }

    /// <inheritdoc cref="GetAndDeleteAsync(IClerk, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static Task<GetResult> GetAndDeleteAsync(this IClerk clerk, string key, CancellationToken cancellationToken = default) =>
        clerk.GetAndDeleteAsync(ClerkText.Encode(key, nameof(key)), cancellationToken);

    private static async Task<CompareAndSetResult> ExecuteAsync(IClerk clerk, KeyValue.TransactionStep operation, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        TxnStepResult result = await clerk.ExecuteAsync(operation, cancellationToken).ConfigureAwait(false);
        return new CompareAndSetResult(result.Found, result.Version);
    }
}

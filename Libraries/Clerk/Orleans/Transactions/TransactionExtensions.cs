namespace Quorleans.Clerk;

/// <summary>Transactions that are written as code.</summary>
public static class TransactionExtensions
{
    private const int LongestPauseMs = 200;

    /// <summary>
    /// Runs code that reads and writes keys as one transaction. Reads are remembered and writes are buffered. At the end all writes happen in one step, if no key that was read has changed; otherwise the code runs again.
    /// </summary>
    /// <remarks>
    /// <code>
    /// await clerk.TransactAsync(async txn =&gt;
    /// {
    ///     long ann = await txn.GetNumberAsync("ann"), bob = await txn.GetNumberAsync("bob");
    ///     txn.Put("ann", ann - 5);
    ///     txn.Put("bob", bob + 5);
    /// });
    /// </code>
    /// The code may run several times, so it must have no effects of its own. While it runs, the values that it has read may be inconsistent; then it runs again, even if it has thrown an exception.
    /// </remarks>
    /// <param name="cancellationToken">Stops the repetition, and cancels the wait. If the writes were sent, they may have happened.</param>
    /// <exception cref="ClerkException">An operation failed. Its outcome says whether the writes may have happened.</exception>
    public static Task TransactAsync(this IClerk clerk, Func<ClerkTransaction, Task> body, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        return clerk.TransactAsync(
            async transaction =>
            {
                await body(transaction).ConfigureAwait(false);
                return true;
            },
            cancellationToken);
    }

    /// <inheritdoc cref="TransactAsync(IClerk, Func{ClerkTransaction, Task}, CancellationToken)"/>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <returns>The result of the run that was committed.</returns>
    public static async Task<T> TransactAsync<T>(this IClerk clerk, Func<ClerkTransaction, Task<T>> body, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentNullException.ThrowIfNull(body);
        ClerkTransaction? earlier = null;
        for (int attempt = 1; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ClerkTransaction transaction = new(clerk, cancellationToken);
            if (earlier is not null) await transaction.ReadAheadAsync(earlier).ConfigureAwait(false);
            earlier = transaction;
            try
            {
                T result = await body(transaction).ConfigureAwait(false);
                if (await transaction.CommitAsync().ConfigureAwait(false)) return result;
            }
            catch (Exception e) when (e is not (OutOfMemoryException or OperationCanceledException or ClerkException))
            {
                // The code may have read values that never existed together.
                if (await transaction.IsCurrentAsync().ConfigureAwait(false)) throw;
            }

            // A random pause separates conflicting transactions.
            await Task.Delay(Random.Shared.Next(Math.Min(LongestPauseMs, 1 << Math.Min(attempt, 10))), cancellationToken).ConfigureAwait(false);
        }
    }
}

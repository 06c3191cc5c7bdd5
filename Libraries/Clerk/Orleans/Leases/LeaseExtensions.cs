using System.Security.Cryptography;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Leases: keys that exist as long as their lease is renewed.</summary>
/// <remarks>
/// A cancelled token ends the wait with <see cref="OperationCanceledException"/>. The outcome of a write is then unknown.
/// </remarks>
public static class LeaseExtensions
{
    /// <summary>Begins a lease that renews itself until it is disposed.</summary>
    /// <param name="timeToLive">The lease ends after this time without a renewal, for example because its process has crashed. A second to a day.</param>
    /// <param name="time">The clock for the renewals; null for the system's.</param>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is below a second or above a day.</exception>
    public static Lease StartLease(this IClerk clerk, TimeSpan timeToLive, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentOutOfRangeException.ThrowIfLessThan(timeToLive, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeToLive, TimeSpan.FromDays(1));
        return new Lease(clerk, NewNumber(), timeToLive, time ?? TimeProvider.System);
    }

    /// <summary>Grants a lease in all shards, for any key and any client. The caller renews it with <see cref="RenewLeaseAsync"/>.</summary>
    /// <param name="timeToLive">The lease ends after this time without a renewal.</param>
    /// <returns>The lease's number, for <see cref="Do.Put(string, string, long)"/>.</returns>
    /// <exception cref="ClerkException">An operation failed.</exception>
    public static async Task<long> GrantLeaseAsync(this IClerk clerk, TimeSpan timeToLive, CancellationToken cancellationToken = default)
    {
        long lease = NewNumber();
        await EverywhereAsync(clerk, key => Do.Grant(key, lease, timeToLive), cancellationToken).ConfigureAwait(false);
        return lease;
    }

    /// <summary>Renews a lease in all shards.</summary>
    /// <returns>False if it has ended in a shard.</returns>
    /// <exception cref="ClerkException">An operation failed.</exception>
    public static async Task<bool> RenewLeaseAsync(this IClerk clerk, long lease, CancellationToken cancellationToken = default) =>
        Array.TrueForAll(await EverywhereAsync(clerk, key => new TransactionStep(OperationKind.RenewLease, key, default) { Number = lease }, cancellationToken).ConfigureAwait(false), static found => found);

    /// <summary>Ends a lease in all shards. Its keys have no value from then on.</summary>
    /// <returns>Whether it existed.</returns>
    /// <exception cref="ClerkException">An operation failed.</exception>
    public static async Task<bool> RevokeLeaseAsync(this IClerk clerk, long lease, CancellationToken cancellationToken = default) =>
        Array.Exists(await EverywhereAsync(clerk, key => new TransactionStep(OperationKind.RevokeLease, key, default) { Number = lease }, cancellationToken).ConfigureAwait(false), static found => found);

    // Random, because a number that was used before could end other clients' keys.
    private static long NewNumber() => BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue | 1;

    private static async Task<bool[]> EverywhereAsync(IClerk clerk, Func<ReadOnlyMemory<byte>, TransactionStep> operation, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ShardFunction shards = clerk.Shards;
        TxnStepResult[] results = await Task.WhenAll(Enumerable.Range(0, shards.ShardCount)
            .Select(shard => clerk.ExecuteAsync(operation(shards.KeyOf(new ShardId(shard))), cancellationToken))).ConfigureAwait(false);
        return Array.ConvertAll(results, static result => result.Found);
    }
}

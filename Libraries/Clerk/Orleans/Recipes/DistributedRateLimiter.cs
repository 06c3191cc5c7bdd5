using System.Diagnostics;
using System.Globalization;

namespace Quorleans.Clerk;

/// <summary>
/// Limits how often something happens in the whole cluster.
/// <code>
/// DistributedRateLimiter logins = new(clerk, "logins/ann", permits: 5, TimeSpan.FromMinutes(1));
/// if (!await logins.TryAcquireAsync()) return Results.StatusCode(429);
/// </code>
/// </summary>
/// <remarks>
/// A period begins with the first permit after the end of the last period. The cluster's log measures it, and no process's clock. Two periods may follow each other at once, so a burst can have
/// twice as many permits. A limit of 10 in a second bursts less than one of 600 in a minute. The store adds 50 ms to each period, so a period should be a second or more.
/// </remarks>
public sealed class DistributedRateLimiter
{
    private readonly IClerk _clerk;
    private readonly string _name;
    private readonly int _permits;
    private readonly Txn _take;

    /// <summary>Names a limit.</summary>
    /// <param name="name">The key that counts the permits. It expires with the period.</param>
    /// <param name="permits">The number of permits in a period.</param>
    /// <exception cref="ArgumentException">The name is empty, or the permits or the period are not above zero.</exception>
    public DistributedRateLimiter(IClerk clerk, string name, int permits, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(permits, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(period, TimeSpan.Zero);
        (_clerk, _name, _permits) = (clerk, name, permits);
        // An increment keeps the expiry that the period's first permit has set.
        _take = Txn.If(When.Exists(name)).Then(Do.Increment(name)).Else(Do.Put(name, "1", period));
    }

    /// <summary>Takes a permit if the period has one left.</summary>
    /// <param name="cancellationToken">Cancels the wait for the store.</param>
    /// <returns>Whether there was one.</returns>
    /// <exception cref="ClerkException">The store did not answer.</exception>
    public async Task<bool> TryAcquireAsync(CancellationToken cancellationToken = default)
    {
        TxnResult result = await _clerk.TransactAsync(_take, cancellationToken).ConfigureAwait(false);
        return !result.Succeeded || long.Parse(result.Steps[0].Value.Span, CultureInfo.InvariantCulture) <= _permits;
    }

    /// <summary>Takes a permit, and waits for the next period if this one has none left.</summary>
    /// <exception cref="ClerkException">The store did not answer.</exception>
    public async Task AcquireAsync(CancellationToken cancellationToken = default)
    {
        if (await TryAcquireAsync(cancellationToken).ConfigureAwait(false)) return;
        WatchRequest request = new() { Key = ClerkText.Encode(_name, "name"), RestartsWhenBehind = true };
        await foreach (WatchEvent change in _clerk.Watch(request).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            // The period may have ended before the watch was ready.
            if (change.Kind is WatchEventKind.Ready or WatchEventKind.Delete && await TryAcquireAsync(cancellationToken).ConfigureAwait(false)) return;
        }

        throw new UnreachableException("A watch ended by itself.");
    }
}

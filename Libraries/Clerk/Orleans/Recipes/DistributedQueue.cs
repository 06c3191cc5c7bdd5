using System.Diagnostics;
using System.Globalization;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// A queue of work for several processes. An item stays in the queue until a consumer has completed it. If the consumer dies, its lease ends and another one gets the item, so each item is
/// processed at least once.
/// <code>
/// await using DistributedQueue mails = new(clerk, "mails", TimeSpan.FromSeconds(30));
/// await mails.AddAsync("ann@example.com");
/// await using QueueItem mail = await mails.TakeAsync();
/// await SendAsync(mail.Text, mail.Lost);
/// await mail.CompleteAsync();
/// </code>
/// </summary>
/// <param name="name">The queue's name. Its keys begin with <c>{NAME}/</c>, and are in one shard.</param>
/// <param name="timeToLive">Items return to the queue this long after their consumer has died. At least a second.</param>
/// <param name="time">The clock for renewals; null for the system's.</param>
/// <remarks>
/// Item 7 has the keys <c>{NAME}/items/…7</c>, which is empty, and <c>{NAME}/values/…7</c>. While a consumer has it, <c>{NAME}/claims/…7</c> exists, with the consumer's lease. A search for the next item
/// reads claims and items alone, without values.
/// </remarks>
/// <exception cref="ArgumentException">The name is empty, or begins with <c>}</c>.</exception>
#pragma warning disable CA1711 // The name is right: it is a queue.
public sealed class DistributedQueue(IClerk clerk, string name, TimeSpan timeToLive, TimeProvider? time = null) : IAsyncDisposable
#pragma warning restore CA1711
{
    private const int PageItems = 100, Digits = 19;
    private readonly string _prefix = RecipeKeys.Prefix(name);
    private readonly Lock _leasing = new();
    private readonly CancellationTokenSource _disposed = new();
    private Lease? _lease;
    private bool _isDisposed;

    /// <summary>Adds an item at the end.</summary>
    /// <param name="cancellationToken">Cancels the wait; the item may be added or not.</param>
    /// <exception cref="ClerkException">The item was not added, or <see cref="ClerkException.Outcome"/> is unknown.</exception>
    public async Task AddAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        // The caller may reuse its buffer during the first wait.
        value = value.ToArray();
        long number = await clerk.IncrementAsync(_prefix + "last", 1, cancellationToken).ConfigureAwait(false);
        string digits = number.ToString("d19", CultureInfo.InvariantCulture);
        await clerk.TransactAsync(Txn.Of(Do.Put(Key("values/", digits), value), Do.Put(Key("items/", digits), default)), cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc cref="AddAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task AddAsync(string value, CancellationToken cancellationToken = default) => AddAsync(ClerkText.Encode(value, nameof(value)), cancellationToken);

    /// <summary>Takes the first item that no consumer has, and waits for one if there is none.</summary>
    /// <returns>The item. Complete it after its work, or dispose it to give it back.</returns>
    /// <exception cref="ClerkException">The store did not answer.</exception>
    /// <exception cref="ObjectDisposedException">The queue was disposed.</exception>
    public Task<QueueItem> TakeAsync(CancellationToken cancellationToken = default) => UntilDisposedAsync(WaitAsync, cancellationToken);

    /// <summary>Takes the first item that no consumer has.</summary>
    /// <returns>The item, or null if there is none.</returns>
    /// <exception cref="ClerkException">The store did not answer.</exception>
    /// <exception cref="ObjectDisposedException">The queue was disposed.</exception>
    public Task<QueueItem?> TryTakeAsync(CancellationToken cancellationToken = default) => UntilDisposedAsync(FindAsync, cancellationToken);

    /// <summary>Returns the items that were taken and not completed to the queue, and ends waiting calls.</summary>
    public async ValueTask DisposeAsync()
    {
        Lease? lease;
        lock (_leasing) (_isDisposed, lease) = (true, _lease);
        await _disposed.CancelAsync().ConfigureAwait(false);
        if (lease is not null) await lease.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<T> UntilDisposedAsync<T>(Func<CancellationToken, Task<T>> take, CancellationToken cancellationToken)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token, cancellationToken);
        try
        {
            return await take(stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new ObjectDisposedException(nameof(DistributedQueue));
        }
    }

    private async Task<QueueItem> WaitAsync(CancellationToken cancellationToken)
    {
        if (await FindAsync(cancellationToken).ConfigureAwait(false) is { } first) return first;
        byte[] items = Key("items/", ""), claims = Key("claims/", "");
        ReadOnlyMemory<byte> completed = default;
        WatchRequest request = new() { Prefix = ClerkText.Encode(_prefix, nameof(name)), To = Key("items0", ""), RestartsWhenBehind = true };
        await foreach (WatchEvent change in clerk.Watch(request).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            // A completion removes the item and then its claim.
            if (change.Kind == WatchEventKind.Delete && IsOwn(change.Key, items)) completed = change.Key[items.Length..];
            // An item is free when it was added or its claim has ended. It may also have been free before the watch was ready.
            bool isFree = change.Kind switch
            {
                WatchEventKind.Ready => true,
                WatchEventKind.Put => IsOwn(change.Key, items),
                WatchEventKind.Delete => IsOwn(change.Key, claims) && !change.Key.Span[claims.Length..].SequenceEqual(completed.Span),
                _ => false,
            };
            if (isFree && await FindAsync(cancellationToken).ConfigureAwait(false) is { } next) return next;
        }

        throw new UnreachableException("A watch ended by itself.");
    }

    private async Task<QueueItem?> FindAsync(CancellationToken cancellationToken)
    {
        HashSet<string> claimed = new(StringComparer.Ordinal);
        // "claims" is before "items", and both are before "last" and "values".
        byte[] claims = Key("claims/", ""), items = Key("items/", ""), claimsEnd = Key("claims/", ":"), firstItem = Key("items/", "0");
        ScanRequest request = new()
        {
            Prefix = ClerkText.Encode(_prefix, nameof(name)), From = Key("claims/", "0"), To = Key("items/", ":"), Limit = PageItems,
        };
        while (true)
        {
            ScanPage page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            foreach (ScanItem item in page.Items)
            {
                bool isClaim = IsOwn(item.Key, claims);
                if (!isClaim && !IsOwn(item.Key, items)) continue;
                string digits = ClerkText.Decode(item.Key.Span[^Digits..]);
                if (isClaim) claimed.Add(digits);
                else if (!claimed.Contains(digits) && await TryClaimAsync(digits, cancellationToken).ConfigureAwait(false) is { } taken)
                    return taken;
            }

            if (page.Continuation is null) return null;
            // Another queue between the claims and the items may be long.
            request = page.Items is [.., { Key: var last }] && IsBetween(last.Span, claimsEnd, firstItem)
                ? request with { From = firstItem, Continuation = null }
                : request with { Continuation = page.Continuation };
        }
    }

    private static bool IsOwn(ReadOnlyMemory<byte> key, byte[] prefix) => RecipeKeys.IsNumbered(key.Span, prefix, Digits);

    private static bool IsBetween(ReadOnlySpan<byte> key, byte[] from, byte[] to) =>
        key.SequenceCompareTo(from) >= 0 && key.SequenceCompareTo(to) < 0;

    private async Task<QueueItem?> TryClaimAsync(string digits, CancellationToken cancellationToken)
    {
        Task<QueueItem?> claim = ClaimAsync(digits);
        try
        {
            return await claim.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            await RecipeKeys.WaitForRemovalAsync(GiveBackAsync(claim), time).ConfigureAwait(false);
            throw;
        }
    }

    private static async Task GiveBackAsync(Task<QueueItem?> claim)
    {
        if (await claim.ConfigureAwait(false) is { } item) await item.DisposeAsync().ConfigureAwait(false);
    }

    // Not cancelled, because a cancelled claim may happen nevertheless. A claim with an unknown outcome is removed by ending the lease, which also returns the other items of this process.
    private async Task<QueueItem?> ClaimAsync(string digits)
    {
        byte[] claim = Key("claims/", digits), item = Key("items/", digits);
        while (true)
        {
            Lease lease = CurrentLease();
            try
            {
                await lease.ReachAsync(claim).ConfigureAwait(false);
                TxnResult result = await clerk.TransactAsync(
                    Txn.If(When.Version(item, CompareOperator.NotEqual, 0), When.Version(claim, CompareOperator.Equal, 0)).Then(Do.Put(claim, default, lease.Number))).ConfigureAwait(false);
                if (!result.Succeeded) return null;
                QueueItem taken = new(clerk, lease, result.Steps[0].Version, claim, item, Key("values/", digits));
                return await taken.TryReadAsync().ConfigureAwait(false) ? taken : null;
            }
            catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown || e.Error == ClerkError.LeaseNotFound)
            {
                await RecipeKeys.WaitForRemovalAsync(lease.DisposeAsync().AsTask(), time).ConfigureAwait(false);
                if (e.Error != ClerkError.LeaseNotFound) throw;
            }
        }
    }

    private Lease CurrentLease()
    {
        lock (_leasing)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _lease is { Ended.IsCancellationRequested: false } lease ? lease : _lease = clerk.StartLease(timeToLive, time);
        }
    }

    private byte[] Key(string kind, string digits) => ClerkText.Encode(_prefix + kind + digits, nameof(name));
}

using System.Text;
using Orleans.LeaseProviders;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Leases;

/// <summary>Orleans' leases on resources, such as the queues of a stream provider. A lease is the value of <c>$leases/SERVICE/CATEGORY/RESOURCE</c>, its token, which expires.</summary>
/// <param name="clerk">A Clerk that writes system keys.</param>
/// <param name="serviceId">Separates applications.</param>
/// <param name="time">The clock.</param>
internal sealed class QuorleansLeaseProvider(IClerk clerk, string serviceId, TimeProvider time) : ILeaseProvider
{
    /// <summary>The maximum number of attempts to acquire a lease. Each may take the Clerk's whole timeout.</summary>
    private const int MaxAttempts = 3;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private readonly byte[] _beginning = [.. KeyFamilies.Leases.Prefix, .. KeyText.Escape(serviceId), .. "/"u8];

    /// <inheritdoc/>
    public Task<AcquireLeaseResult[]> Acquire(string category, LeaseRequest[] leaseRequests)
    {
        ArgumentNullException.ThrowIfNull(leaseRequests);
        return Task.WhenAll(leaseRequests.Select(request => AcquireAsync(
            Key(category, request.ResourceKey), new AcquiredLease(request.ResourceKey, request.Duration, Guid.NewGuid().ToString("N"), time.GetUtcNow().UtcDateTime))));
    }

    /// <inheritdoc/>
    public Task<AcquireLeaseResult[]> Renew(string category, AcquiredLease[] aquiredLeases)
    {
        ArgumentNullException.ThrowIfNull(aquiredLeases);
        return Task.WhenAll(aquiredLeases.Select(lease => RenewAsync(Key(category, lease.ResourceKey), lease)));
    }

    /// <inheritdoc/>
    public Task Release(string category, AcquiredLease[] aquiredLeases)
    {
        ArgumentNullException.ThrowIfNull(aquiredLeases);
        return Task.WhenAll(aquiredLeases.Select(lease =>
        {
            byte[] key = Key(category, lease.ResourceKey);
            return clerk.TransactAsync(Txn.If(IsHeld(key, lease)).Then(Do.Delete(key)));
        }));
    }

    private async Task<AcquireLeaseResult> AcquireAsync(byte[] key, AcquiredLease lease)
    {
        TransactionCompare isFree = When.Version(key, CompareOperator.Equal, 0);
        bool isOpen = false;
        try
        {
            for (int attempts = 1; ; attempts++)
            {
                try
                {
                    if (await TryKeepAsync(key, isFree, lease, CancellationToken.None).ConfigureAwait(false) is { } kept) return Success(kept);
                    if (!isOpen) return Refusal(lease, ResponseCode.LeaseNotAvailable);
                }
                catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown && attempts < MaxAttempts)
                {
                    isOpen = true;
                }

                // An attempt without an answer may have taken the lease. It would then be blocked until it expires, because nobody knows its token.
                GetResult holder = await clerk.GetAsync(key).ConfigureAwait(false);
                if (holder.Found) return holder.Value.Span.SequenceEqual(Token(lease)) ? Success(lease) : Refusal(lease, ResponseCode.LeaseNotAvailable);
            }
        }
        catch (ClerkException e)
        {
            return Refusal(lease, ResponseCode.TransientFailure, e);
        }
    }

    /// <summary>Renews a lease, and tries again until it ends. Orleans gives a lease up at the first failure, although nobody else can take it yet.</summary>
    private async Task<AcquireLeaseResult> RenewAsync(byte[] key, AcquiredLease lease)
    {
        CancellationTokenSource? end = null;
        ClerkException? failure = null;
        try
        {
            while (true)
            {
                try
                {
                    return await TryKeepAsync(key, IsHeld(key, lease), lease, end?.Token ?? default).ConfigureAwait(false) is { } kept ? Success(kept) : Refusal(lease, ResponseCode.InvalidToken);
                }
                catch (ClerkException e) when (e.Error is ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.DiskFull
                    or ClerkError.MemoryFull)
                {
                    failure = e;
                }

                TimeSpan left = lease.StartTimeUtc + lease.Duration - time.GetUtcNow().UtcDateTime;
                if (left <= TimeSpan.Zero) return Refusal(lease, ResponseCode.TransientFailure, failure);
                end ??= new CancellationTokenSource(left, time);

                // The other failures come at once.
                if (failure.Error != ClerkError.DeadlineExceeded) await Task.Delay(RetryPause, time, end.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is ClerkException or OperationCanceledException)
        {
            return Refusal(lease, ResponseCode.TransientFailure, failure ?? e);
        }
        finally
        {
            end?.Dispose();
        }
    }

    /// <summary>Puts the lease's token, which expires after its duration.</summary>
    /// <returns>The lease with the time of this attempt; null if the condition is false.</returns>
    private async Task<AcquiredLease?> TryKeepAsync(byte[] key, TransactionCompare condition, AcquiredLease lease, CancellationToken cancellationToken)
    {
        // Before the request, so that the caller gives the lease up before the store does.
        DateTime start = time.GetUtcNow().UtcDateTime;
        TxnResult result = await clerk.TransactAsync(Txn.If(condition).Then(Do.Put(key, Token(lease), lease.Duration)), cancellationToken).ConfigureAwait(false);
        return result.Succeeded ? new AcquiredLease(lease.ResourceKey, lease.Duration, lease.Token, start) : null;
    }

    private static AcquireLeaseResult Success(AcquiredLease lease) => new(lease, ResponseCode.OK, null);

    private static AcquireLeaseResult Refusal(AcquiredLease lease, ResponseCode code, Exception? failure = null) => new(new AcquiredLease(lease.ResourceKey), code, failure);

    private static byte[] Token(AcquiredLease lease) => Encoding.UTF8.GetBytes(lease.Token ?? "");

    private static TransactionCompare IsHeld(byte[] key, AcquiredLease lease) => When.Value(key, CompareOperator.Equal, Token(lease));

    private byte[] Key(string category, string resource) => [.. _beginning, .. KeyText.Escape(category), .. "/"u8, .. KeyText.Escape(resource)];
}

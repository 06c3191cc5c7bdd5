using System.Diagnostics;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// A lease that this process holds. The keys that it puts live until the lease is disposed, or for its time to live after the process has crashed or lost the cluster.
/// <code>
/// await using Lease lease = clerk.StartLease(TimeSpan.FromSeconds(10));
/// await lease.PutAsync("workers/7"u8.ToArray(), "ready"u8.ToArray());
/// </code>
/// </summary>
/// <remarks>Each shard has its own part of the lease. The lease renews the parts in the shards of its keys, three times in each time to live.</remarks>
public sealed class Lease : IAsyncDisposable
{
    private readonly IClerk _clerk;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _ended = new();
    private readonly Dictionary<ShardId, Part> _parts = [];
    private readonly ITimer _end;
    private readonly Task _renewals;
    private Task? _callbacks, _disposal;

    internal Lease(IClerk clerk, long number, TimeSpan timeToLive, TimeProvider time)
    {
        (_clerk, Number, TimeToLive, _time, Ended) = (clerk, number, timeToLive, time, _ended.Token);
        _end = time.CreateTimer(static lease => _ = ((Lease)lease!).EndAsync(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _renewals = RenewAsync();
    }

    /// <summary>The lease's number, for <see cref="Do.Put(string, string, long)"/>.</summary>
    public long Number { get; }

    /// <summary>How long the lease lives without a renewal.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>Cancelled when the lease has ended: disposed, revoked, or not renewed in time. Its keys are then gone, or will be soon.</summary>
    public CancellationToken Ended { get; }

    /// <summary>Sets a key that lives as long as the lease.</summary>
    /// <returns>The value's new version.</returns>
    /// <exception cref="ClerkException">The operation failed: <see cref="ClerkError.LeaseNotFound"/> if the lease has ended.</exception>
    public async Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        TransactionStep put = Do.Put(key, value, Number);
        await ReachAsync(key, cancellationToken).ConfigureAwait(false);
        return (await ExecuteAsync(put, cancellationToken).ConfigureAwait(false)).Version;
    }

    /// <summary>Begins the lease in a key's shard. Afterwards transactions may contain <see cref="Do.Put(string, string, long)"/> with the lease's number for keys of this shard.</summary>
    /// <param name="key">The key, which does not change.</param>
    /// <exception cref="ClerkException">The operation failed: <see cref="ClerkError.LeaseNotFound"/> if the lease has ended.</exception>
    public async Task ReachAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        ThrowIfEnded();
        ShardId shard = _clerk.Shards.Of(key.Span);
        lock (_parts)
        {
            if (_parts.ContainsKey(shard)) return;
        }

        long begun = _time.GetTimestamp();
        byte[] kept = key.ToArray();
        await ExecuteAsync(Do.Grant(kept, Number, TimeToLive), cancellationToken).ConfigureAwait(false);
        Extend(shard, kept, begun);
        // A lease that was disposed in the meantime may not have revoked this part.
        ThrowIfEnded();
    }

    /// <summary>Ends the lease and removes its keys. Exceptions of callbacks on <see cref="Ended"/> are thrown afterwards.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_parts) return new ValueTask(_disposal ??= EndAndRevokeAsync());
    }

    private async Task EndAndRevokeAsync()
    {
        try
        {
            // The callbacks stop the work that needs the lease.
            await Task.WhenAll(EndAsync(), _renewals).ConfigureAwait(false);
        }
        finally
        {
            await _end.DisposeAsync().ConfigureAwait(false);
            // Also after the end: the cluster may have executed a renewal whose answer was lost.
            await RevokeAsync().ConfigureAwait(false);
        }
    }

    private async Task RevokeAsync()
    {
        try
        {
            await Task.WhenAll(Parts().Select(part => _clerk.ExecuteAsync(new TransactionStep(OperationKind.RevokeLease, part.Key, default) { Number = Number }))).ConfigureAwait(false);
        }
        catch (ClerkException)
        {
            // The keys expire by themselves.
        }
    }

    /// <summary>Cancels <see cref="Ended"/>. Only <see cref="DisposeAsync"/> awaits the callbacks: their exceptions must neither replace an answer of the store nor end the process.</summary>
    private Task EndAsync()
    {
        lock (_parts) return _callbacks ??= _ended.CancelAsync();
    }

    private void ThrowIfEnded()
    {
        if (Ended.IsCancellationRequested) throw new ClerkException(ClerkError.LeaseNotFound, OperationOutcome.DidNotHappen, "The lease has ended. Start another one.");
    }

    private async Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken)
    {
        try
        {
            return await _clerk.ExecuteAsync(operation, cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e) when (e.Error == ClerkError.LeaseNotFound)
        {
            _ = EndAsync();
            throw;
        }
    }

    private async Task RenewAsync()
    {
        // The renewals outlive the request that has started the lease.
        Activity.Current = null;
        using PeriodicTimer timer = new(TimeToLive / 3, _time);
        try
        {
            while (await timer.WaitForNextTickAsync(Ended).ConfigureAwait(false)) await Task.WhenAll(Parts().Select(RenewAsync)).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The lease has ended.
        }
    }

    private async Task RenewAsync(Part part)
    {
        long begun = _time.GetTimestamp();
        try
        {
            TxnStepResult result = await _clerk.ExecuteAsync(new TransactionStep(OperationKind.RenewLease, part.Key, default) { Number = Number }, Ended).ConfigureAwait(false);
            if (result.Found) Extend(_clerk.Shards.Of(part.Key.Span), part.Key, begun);
            else _ = EndAsync();
        }
        catch (ClerkException)
        {
            // The next renewal may succeed.
        }
    }

    /// <summary>
    /// Lets the lease live until the first of its parts can end. The time counts from the beginning of each part's last successful request, because the cluster may have executed it at once.
    /// So the lease ends here before it ends in the cluster, even if renewals get no answer.
    /// </summary>
    private void Extend(ShardId shard, ReadOnlyMemory<byte> key, long begun)
    {
        lock (_parts)
        {
            _parts[shard] = new Part(key, begun);
            TimeSpan left = TimeToLive - _time.GetElapsedTime(_parts.Values.Min(static part => part.RenewedAt));
            _end.Change(left > TimeSpan.Zero ? left : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
    }

    private Part[] Parts()
    {
        lock (_parts) return [.. _parts.Values];
    }

    /// <summary>The lease in one shard.</summary>
    /// <param name="Key">Any key of the shard.</param>
    /// <param name="RenewedAt">The time before the last successful renewal.</param>
    private readonly record struct Part(ReadOnlyMemory<byte> Key, long RenewedAt);
}

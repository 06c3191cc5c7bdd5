using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>An item that this process has taken from a <see cref="DistributedQueue"/>.</summary>
public sealed class QueueItem : IAsyncDisposable
{
    private readonly IClerk _clerk;
    private readonly Lease _lease;
    private readonly long _claimVersion;
    private readonly byte[] _claim, _item, _value;
    private bool _isOver;

    internal QueueItem(IClerk clerk, Lease lease, long claimVersion, byte[] claimKey, byte[] itemKey, byte[] valueKey) =>
        (_clerk, _lease, _claimVersion, _claim, _item, _value) = (clerk, lease, claimVersion, claimKey, itemKey, valueKey);

    /// <summary>The item.</summary>
    public ReadOnlyMemory<byte> Value { get; private set; }

    /// <summary>The item as text.</summary>
    /// <exception cref="ClerkException">The item is not UTF-8.</exception>
    public string Text => ClerkText.Decode(Value.Span);

    /// <summary>Cancelled when this process has lost the item. Another consumer may get it then.</summary>
    public CancellationToken Lost => _lease.Ended;

    /// <summary>Removes the item from the queue, because its work is done.</summary>
    /// <returns>
    /// False if this process does not have the item any more. After a call with an unknown outcome, that call may have completed it; otherwise another consumer processes it again.
    /// </returns>
    /// <exception cref="ClerkException">The store did not answer. Try again, or dispose the item to let another consumer process it.</exception>
    public Task<bool> CompleteAsync(CancellationToken cancellationToken = default) => EndAsync([Do.Delete(_item), Do.Delete(_value), Do.Delete(_claim)], cancellationToken);

    /// <summary>Gives the item back, unless it was completed. Another consumer gets it then.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_isOver) return;
        try
        {
            await EndAsync([Do.Delete(_claim)], CancellationToken.None).ConfigureAwait(false);
        }
        catch (ClerkException)
        {
            // The claim would live as long as this process renews its lease.
            await _lease.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Reads the value. This is not part of the claim, because a transaction reads 256 KiB at most.</summary>
    /// <returns>False if the claim ended meanwhile and another consumer has completed the item.</returns>
    internal async Task<bool> TryReadAsync()
    {
        try
        {
            GetResult found = await _clerk.GetAsync(_value).ConfigureAwait(false);
            Value = found.Value;
            return found.Found;
        }
        catch
        {
            await DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<bool> EndAsync(TransactionStep[] steps, CancellationToken cancellationToken)
    {
        TxnResult result = await _clerk.TransactAsync(Txn.If(When.Version(_claim, CompareOperator.Equal, _claimVersion)).Then(steps), cancellationToken).ConfigureAwait(false);
        _isOver = true;
        return result.Succeeded;
    }
}

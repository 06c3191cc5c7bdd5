using System.Runtime.CompilerServices;
using Quorleans.Clerk;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Records that are set aside. They are copies, so retention does not remove them.</summary>
internal sealed partial class QueueLog
{
    /// <summary>Sets a record aside for one subscription. Repeating it changes only the description.</summary>
    public Task SetAsideAsync(StreamRecord record, SetAsideRecord failure, CancellationToken cancellationToken) => clerk.TransactAsync(
        Txn.Of(
            Do.Put(_keys.Aside(failure.Sequence, failure.Subscription), record.Value),
            Do.Put(_keys.Failure(failure.Sequence, failure.Subscription), failure.Encode())),
        cancellationToken);

    /// <summary>Lists the records that are set aside, in the order in which they were sent.</summary>
    /// <param name="through">The last sequence number.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async IAsyncEnumerable<SetAsideRecord> ListAsideAsync(
        long through, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] end = [.. QueueKeys.At(_keys.Failures, through), 0xFF];
        ScanRequest request = new() { Prefix = _keys.Failures, To = end };
        await foreach (ScanItem item in clerk.ScanAllAsync(request, cancellationToken).ConfigureAwait(false))
            yield return SetAsideRecord.Decode(item.Value.Span);
    }

    /// <summary>Moves a record that is set aside to the end of the queue, in one step.</summary>
    /// <param name="failure">Its description.</param>
    /// <param name="toAll">Whether all subscribers of the stream get it, and not only the one that failed.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>False if another process has sent or discarded it.</returns>
    public async Task<bool> ResendAsync(SetAsideRecord failure, bool toAll, CancellationToken cancellationToken)
    {
        GetResult copy = await clerk.GetAsync(_keys.Aside(failure.Sequence, failure.Subscription), cancellationToken).ConfigureAwait(false);
        if (!copy.Found) return false;
        StreamRecord again = StreamRecord.Decode(failure.Sequence, copy.Value.Span)
            .Resend(toAll ? Guid.Empty : failure.Subscription, time.GetUtcNow());
        return await AppendAsync([again], failure, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Deletes a record that is set aside.</summary>
    /// <returns>False if another process has sent or discarded it.</returns>
    public async Task<bool> DiscardAsync(SetAsideRecord failure, CancellationToken cancellationToken)
    {
        Txn discard = Txn.Of(
            Do.Delete(_keys.Failure(failure.Sequence, failure.Subscription)),
            Do.Delete(_keys.Aside(failure.Sequence, failure.Subscription)));
        return (await clerk.TransactAsync(discard, cancellationToken).ConfigureAwait(false)).Steps[0].Found;
    }
}

using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Records that are set aside. They are copies, so retention does not remove them.</summary>
internal sealed partial class QueueLog
{
    /// <summary>Sets events aside for one subscription. They join those of the same record that are set aside already.</summary>
    /// <param name="part">The events.</param>
    /// <param name="failure">Their description.</param>
    /// <param name="describe">Returns the content of the copy that is set aside.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task SetAsideAsync(
        RecordPart part, SetAsideRecord failure, Func<StreamRecord, string>? describe, CancellationToken cancellationToken)
    {
        byte[] key = _keys.Aside(failure.Sequence, failure.Subscription);
        for (bool isDone = false; !isDone;)
        {
            GetResult earlier = await clerk.GetAsync(key, cancellationToken).ConfigureAwait(false);
            StreamRecord copy = part.Copy(earlier.Found ? StreamRecord.Decode(failure.Sequence, earlier.Value.Span) : null);
            byte[] description = (failure with { Events = copy.Count, Content = describe?.Invoke(copy) }).Encode();
            Txn put = Txn.If(When.Version(key, CompareOperator.Equal, earlier.Found ? earlier.Version : 0))
                .Then(Do.Put(key, copy.Value), Do.Put(_keys.Failure(failure.Sequence, failure.Subscription), description));
            try
            {
                isDone = (await clerk.TransactAsync(put, cancellationToken).ConfigureAwait(false)).Succeeded;
            }
            catch (ClerkException e)
                when (e.Error == ClerkError.ValueTooLarge && describe is not null && description.Length > copy.Value.Length)
            {
                // The store has a low limit for values.
                (describe, failure) = (null, failure with { StackTrace = null });
            }
            catch (ClerkException e) when (e.Error == ClerkError.ValueTooLarge && copy != part.Record)
            {
                // The record has no room for a selection.
                part = new RecordPart(part.Record, 0, part.Record.Count);
            }
        }
    }

    /// <summary>The id by which an operator names a record that is set aside for one subscription.</summary>
    public string IdOf(SetAsideRecord failure) => FormattableString.Invariant($"{Number}-{failure.Sequence:x}-{failure.Subscription:N}");

    /// <summary>Whether any record is set aside.</summary>
    public async Task<bool> HasAsideAsync(CancellationToken cancellationToken) => await clerk
        .ScanAllAsync(new ScanRequest { Prefix = _keys.Failures, Limit = 1 }, cancellationToken).AnyAsync(cancellationToken)
        .ConfigureAwait(false);

    /// <summary>Lists the records that are set aside, in the order in which they were sent.</summary>
    /// <param name="through">The last sequence number.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public IAsyncEnumerable<SetAsideRecord> ListAsideAsync(long through, CancellationToken cancellationToken) =>
        ListAsideAsync(0, through, cancellationToken);

    /// <summary>Lists those from one sequence number through another.</summary>
    public async IAsyncEnumerable<SetAsideRecord> ListAsideAsync(
        long from, long through, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] end = [.. QueueKeys.At(_keys.Failures, through), 0xFF];
        ScanRequest request = new() { Prefix = _keys.Failures, From = QueueKeys.At(_keys.Failures, from), To = end };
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
        byte[] key = _keys.Aside(failure.Sequence, failure.Subscription);
        while (await clerk.GetAsync(key, cancellationToken).ConfigureAwait(false) is { Found: true } copy)
        {
            StreamRecord again = StreamRecord.Decode(failure.Sequence, copy.Value.Span)
                .Resend(toAll ? Guid.Empty : failure.Subscription, time.GetUtcNow());
            TransactionCompare[] isUnchanged = [When.Version(key, CompareOperator.Equal, copy.Version)];
            TransactionStep[] deletions = [Do.Delete(_keys.Failure(failure.Sequence, failure.Subscription)), Do.Delete(key)];
            if (await AppendAsync([again], isUnchanged, deletions, cancellationToken).ConfigureAwait(false)) return true;
        }

        return false;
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

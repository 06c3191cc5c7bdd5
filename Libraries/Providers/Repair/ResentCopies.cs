using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>The events that an operator has resent since a restore point, and that still wait or have failed again.</summary>
internal sealed class ResentCopies(IClerk clerk, EventsUnderWay events)
{
    /// <summary>Removes the events that have such a copy, because a dead letter would double them.</summary>
    /// <param name="handled">The present inboxes of their grain.</param>
    public async Task RemoveFromAsync(List<OwedEvents> owed, InboxView handled, CancellationToken cancellationToken)
    {
        foreach (OwedEvents first in owed.DistinctBy(static one => (one.Queue, one.Subscription)).ToList())
        {
            IAsyncEnumerable<StreamRecord> copies = ReadFailedLaterAsync(first, cancellationToken)
                .Concat(ReadWaitingAsync(first, handled, cancellationToken))
                .Where(copy => copy.Target == first.Subscription).DistinctBy(static copy => copy.Sequence);
            await foreach (StreamRecord copy in copies)
            {
                int index = owed.FindIndex(one => one.IsResentAs(copy));
                if (index >= 0) owed.RemoveAt(index);
            }
        }
    }

    private async IAsyncEnumerable<StreamRecord> ReadFailedLaterAsync(
        OwedEvents owed, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach ((LetterId id, SetAsideRecord letter) in events.LettersNow.Where(one => one.Key.Subscription == owed.Subscription))
        {
            if (id.Sequence <= events.Backlog.Tails[id.Queue] || letter.Error == OwedEvents.Reason) continue;
            GetResult copy = await clerk.GetAsync(id.Queue.Keys.Aside(id.Sequence, id.Subscription), cancellationToken);
            if (copy.Found) yield return StreamRecord.Decode(id.Sequence, copy.Value.Span);
        }
    }

    private async IAsyncEnumerable<StreamRecord> ReadWaitingAsync(
        OwedEvents owed, InboxView handled, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (_, QueuePosition delivered, QueuePosition end) = await owed.Queue.Log.ReadPositionsAsync(cancellationToken);
        long lastHandled = handled.LastSequenceOf(owed.Subscription);
        long after = Math.Max(lastHandled, Math.Max(delivered.Sequence, events.Backlog.Tails[owed.Queue]));
        while (after < end.Sequence)
        {
            StreamPage page = await owed.Queue.Log.ReadStreamAsync(owed.Part.Record.Stream, after, end.Sequence, cancellationToken);
            foreach (StreamRecord record in page.Records) yield return record;
            after = page.Through;
        }
    }
}

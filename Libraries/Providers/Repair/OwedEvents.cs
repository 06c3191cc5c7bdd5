using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Repair;

/// <summary>The key of a dead letter.</summary>
internal readonly record struct LetterId(QueueOutbox Queue, long Sequence, Guid Subscription);

/// <summary>Events that were sent before a restore point, and that a subscriber had not handled by then.</summary>
internal sealed record OwedEvents(QueueOutbox Queue, RecordPart Part, Guid Subscription, string Subscriber)
{
    /// <summary>The error of their dead letter. Later restores recognize the letter by it, so the text never changes.</summary>
    public const string Reason = "The subscriber was restored to a time at which this event was under way.";

    public LetterId Id => new(Queue, Part.Record.Sequence, Subscription);

    /// <summary>Stores their dead letter. A repetition changes nothing but its time.</summary>
    public Task SetAsideAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        StreamRecord record = Part.Record;
        SetAsideRecord letter = new(
            record.Sequence, Subscription, record.Stream.ToString(), Subscriber, Part.Count, record.SentAt, now, Reason);
        return Queue.Log.SetAsideAsync(Part, letter, describe: null, cancellationToken);
    }

    /// <summary>Whether a record has the content that <c>streams resend</c> gives to their dead letter.</summary>
    public bool IsResentAs(StreamRecord record)
    {
        StreamRecord resent = Part.Copy(earlier: null).Resend(Subscription, record.SentAt);
        return resent.Value.AsSpan().SequenceEqual(record.Value);
    }
}

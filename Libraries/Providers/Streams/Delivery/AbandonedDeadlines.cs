using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Repair;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Keeps the timed events that no subscriber has taken, as after a renamed namespace. A resend goes to all subscribers.</summary>
internal sealed partial class AbandonedDeadlines(
    string provider, IClerk clerk, QueueOutbox outbox, QueueCache cache, TimeProvider time, ILogger logger)
{
    private const int MostAtOnce = 128;
    private const string Reason = "The timed event was due, but its stream had no subscriber for its type, or a filter has refused it. "
        + "Correct that, and resend the event.";
    private readonly RepeatedProblem _problem = new(leastGap: TimeSpan.FromMinutes(1), time);

    /// <summary>The queue's end when this reader began. An earlier one may have delivered the records up to it.</summary>
    public long InheritedEnd { get; set; }

    /// <summary>Sets the next ones aside.</summary>
    public async Task KeepAsync(CancellationToken cancellationToken)
    {
        if (cache.PeekAbandoned(MostAtOnce) is not [_, ..] abandoned) return;
        List<StreamRecord>[] stored =
            await Task.WhenAll(abandoned.Select(sequence => outbox.Log.ReadAsync(sequence - 1, sequence, 1, cancellationToken)));
        List<StreamRecord> records = [.. stored.SelectMany(static one => one).Where(record => !cache.WasTakenBefore(record))];
        if (records.Exists(record => record.Sequence <= InheritedEnd)) await RemoveHandledAsync(records, cancellationToken);
        await Task.WhenAll(records.Select(record => SetAsideAsync(record, cancellationToken)));
        foreach (long sequence in abandoned) cache.NoteTaken(sequence);
        if (records is [var first, ..] && _problem.IsDue(first.Stream.GetNamespace() ?? ""))
            LogKept(logger, provider, first.Stream.GetNamespace());
    }

    // A subscriber may have handled an event, and gone, before the queue's position was saved. A resend would then count twice. Its
    // grain is unknown by now, so all inboxes are searched. They keep an event as long as the queue does.
    private async Task RemoveHandledAsync(List<StreamRecord> records, CancellationToken cancellationToken)
    {
        await foreach (SetAsideRecord letter in outbox.Log.ListAsideAsync(long.MaxValue, cancellationToken))
            records.RemoveAll(record => record.Sequence == letter.Sequence);

        ILookup<string, StreamRecord> byStream = records.ToLookup(record => outbox.InboxNameOf(record.Stream));
        ScanRequest all = new() { Prefix = KeyFamilies.Inboxes.Prefix.ToArray() };
        InboxView inboxes = new();
        await inboxes.AddAsync(clerk.ScanAllAsync(all, cancellationToken), byStream.Contains);
        IEnumerable<StreamRecord> handled =
            from state in inboxes.States
            from stream in byStream
            from record in stream
            where inboxes.HandlersOf(state, stream.Key, new EventPosition(record.Sequence, 0)).Any()
            select record;
        foreach (StreamRecord record in handled) records.Remove(record);
    }

    private async Task SetAsideAsync(StreamRecord record, CancellationToken cancellationToken)
    {
        SetAsideRecord letter =
            new(record.Sequence, Guid.Empty, $"{record.Stream}", "", record.Count, record.SentAt, time.GetUtcNow(), Reason);
        await outbox.Log.SetAsideAsync(new RecordPart(record, 0, record.Count), letter, cache.Reader.Describe, cancellationToken);
        StreamMetrics.SetAside(provider, outbox.Log.Number, record.Count);
        cache.NoteTaken(record.Sequence);
    }

    [LoggerMessage(9105, LogLevel.Error, "Timed events of '{Provider}' in the namespace '{Namespace}' are set aside, because their streams "
        + "have no subscriber for their type. Deploy a class that subscribes to it, and run 'quorleans streams resend'.")]
    private static partial void LogKept(ILogger logger, string provider, string? @namespace);
}

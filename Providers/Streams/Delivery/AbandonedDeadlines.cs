using Microsoft.Extensions.Logging;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Keeps the timed events that no subscriber has taken, as after a renamed namespace. A resend goes to all subscribers.</summary>
internal sealed partial class AbandonedDeadlines(string provider, QueueLog queue, QueueCache cache, TimeProvider time, ILogger logger)
{
    private const int MostAtOnce = 128;
    private const string Reason = "The timed event was due, but its stream had no subscriber. Deploy one, and resend the event.";
    private readonly RepeatedProblem _problem = new(leastGap: TimeSpan.FromMinutes(1), time);

    /// <summary>Sets the next ones aside.</summary>
    public async Task KeepAsync(CancellationToken cancellationToken)
    {
        if (cache.PeekAbandoned(MostAtOnce) is not [_, ..] abandoned) return;
        StreamRecord?[] kept = await Task.WhenAll(abandoned.Select(sequence => KeepAsync(sequence, cancellationToken)));
        if (kept.OfType<StreamRecord>().FirstOrDefault() is { } first && _problem.IsDue(first.Stream.GetNamespace() ?? ""))
            LogKept(logger, provider, first.Stream.GetNamespace());
    }

    private async Task<StreamRecord?> KeepAsync(long sequence, CancellationToken cancellationToken)
    {
        List<StreamRecord> stored = await queue.ReadAsync(sequence - 1, sequence, 1, cancellationToken);
        StreamRecord? record = stored.Find(one => !cache.WasTakenBefore(one));
        if (record is not null)
        {
            SetAsideRecord letter = new(
                sequence, Guid.Empty, $"{record.Stream}", "", record.Count, record.SentAt, time.GetUtcNow(), Reason);
            await queue.SetAsideAsync(new RecordPart(record, 0, record.Count), letter, cache.Reader.Describe, cancellationToken);
            StreamMetrics.SetAside(provider, queue.Number, record.Count);
        }

        cache.NoteTaken(sequence);
        return record;
    }

    [LoggerMessage(9105, LogLevel.Error, "Timed events of '{Provider}' in the namespace '{Namespace}' are set aside, because their streams "
        + "have no subscriber. Deploy a class that subscribes to it, and run 'quorleans streams resend'.")]
    private static partial void LogKept(ILogger logger, string provider, string? @namespace);
}

using System.Diagnostics;
using System.Diagnostics.Metrics;
using Quorleans.Clerk;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The metrics of the queues that this process reads.</summary>
internal static class StreamMetrics
{
    private static readonly Meter s_meter = new(ClerkMetrics.MeterName);
    private static readonly Counter<long> s_setAside =
        s_meter.CreateCounter<long>("quorleans.streams.set_aside", "{event}", "Events that were set aside for a failing subscriber.");

    private static readonly Instrument[] s_gauges =
    [
        Gauge("quorleans.streams.backlog", "{event}", "Events from the oldest undelivered one on.", static queue => queue.Backlog.Events),
        Gauge("quorleans.streams.backlog_size", "By", "Bytes of these events.", static queue => queue.Backlog.Bytes),
        Gauge("quorleans.streams.outbox", "{event}", "Committed events that wait for their queue.",
            static queue => queue.Relays.All.Sum(static relay => relay.Waiting)),
        Gauge("quorleans.streams.lag", "s", "The age of the oldest undelivered event.", static queue => queue.Backlog.Lag.TotalSeconds),
        s_meter.CreateObservableGauge("quorleans.streams.lateness", MeasureLateness, "s", "How long a due event has waited for its queue."),
    ];

    /// <summary>Creates the instruments. A process without streams has none.</summary>
    public static void Publish() => GC.KeepAlive(s_gauges);

    /// <summary>Counts events that were set aside.</summary>
    public static void SetAside(string provider, int queue, int events) =>
        s_setAside.Add(events, new("provider", provider), new("queue", queue));

    private static IEnumerable<Measurement<double>> MeasureLateness()
    {
        foreach (QueueReceiver queue in QueueReceiver.All)
            yield return new(queue.TimedRelays.All.Select(static relay => relay.LateSeconds).DefaultIfEmpty().Max(), TagsOf(queue));
        foreach ((string provider, DateTimeOffset due) in StrandedProviders.OfProcess)
            yield return new(Math.Max(0, (DateTimeOffset.UtcNow - due).TotalSeconds), new TagList { { "provider", provider } });
    }

    private static ObservableGauge<double> Gauge(string name, string unit, string description, Func<QueueReceiver, double> read) =>
        s_meter.CreateObservableGauge(
            name, () => QueueReceiver.All.Select(queue => new Measurement<double>(read(queue), TagsOf(queue))), unit, description);

    private static KeyValuePair<string, object?>[] TagsOf(QueueReceiver queue) =>
        [new("provider", queue.Provider), new("queue", queue.Queue)];
}

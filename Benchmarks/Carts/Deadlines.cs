using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Benchmarks.Carts;

public interface IDeadlineGrain : IGrainWithStringKey
{
    Task ScheduleAsync(int count, TimeSpan delay, TimeSpan spread);
}

/// <summary>Sends itself events for random times. Each event is its own time.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class DeadlineGrain([PersistentState("count")] IPersistentState<long> scheduled)
    : Grain, IDeadlineGrain, IStreamSubscriptionObserver
{
    private const string Namespace = "deadlines";

    public Task ScheduleAsync(int count, TimeSpan delay, TimeSpan spread)
    {
        var stream = this.GetStreamProvider(Events.Durable).GetStream<DateTimeOffset>(Namespace, this.GetPrimaryKeyString());
        scheduled.State += count;
        for (int i = 0; i < count; i++)
        {
            DateTimeOffset at = DateTimeOffset.UtcNow + delay + (spread * Random.Shared.NextDouble());
            scheduled.AddToOutbox(stream, at, at);
        }

        return scheduled.WriteStateAsync();
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<DateTimeOffset>().ResumeAsync(static (at, _) =>
        {
            Deadlines.Lateness.Enqueue((DateTimeOffset.UtcNow - at).TotalMilliseconds);
            return Task.CompletedTask;
        });
}

internal static class Deadlines
{
    /// <summary>The milliseconds by which each event was late, until the benchmark fetches them.</summary>
    public static ConcurrentQueue<double> Lateness { get; } = [];

    public static void MapDeadlines(this IEndpointRouteBuilder app)
    {
        app.MapPost("/deadlines/{key}", static (string key, int count, TimeSpan delay, TimeSpan spread, IGrainFactory grains) =>
            grains.GetGrain<IDeadlineGrain>(key).ScheduleAsync(count, delay, spread));
        app.MapGet("/lateness", TakeLateness);
        app.MapGet("/uncounted-heap", MeasureUncountedHeap);
    }

    private static IEnumerable<double> TakeLateness()
    {
        while (Lateness.TryDequeue(out double milliseconds)) yield return milliseconds;
    }

    // The live heap without the store's cache and log, which its memory budget limits.
    private static long MeasureUncountedHeap()
    {
        long bytes = GC.GetTotalMemory(forceFullCollection: true);
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, to) =>
        {
            if (instrument.Name == "quorleans.memory.used") to.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, used, _, _) => bytes -= used);
        listener.Start();
        listener.RecordObservableInstruments();
        return bytes;
    }
}

using System.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Counts the events that have reached the subscribers in this process.</summary>
public sealed class Events
{
    public const string Durable = "durable", Memory = "memory", Namespace = "carts";
    private long _delivered;
    private int[] _histogram = new int[Latencies.Buckets];

    public long Delivered => Interlocked.Read(ref _delivered);

    public void Count(CartEvent delivered)
    {
        // The processes of one machine share this clock.
        Interlocked.Increment(ref _histogram[Latencies.BucketOf(Stopwatch.GetElapsedTime(delivered.SentAt))]);
        Interlocked.Increment(ref _delivered);
    }

    /// <summary>The times that the events since the last call of this method took to arrive.</summary>
    internal Latencies TakeLatencies() => new(Seconds: 0, Interlocked.Exchange(ref _histogram, new int[Latencies.Buckets]), Compiled: 0);
}

[GenerateSerializer]
public sealed record CartEvent(long Number, string Text, long SentAt);

[ImplicitStreamSubscription(Events.Namespace)]
public sealed class SubscriberGrain(Events events) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    private long _newest;

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<CartEvent>().ResumeAsync((next, _) =>
    {
        // An event that arrives again does not count.
        if (next.Number > _newest) events.Count(next);
        _newest = Math.Max(_newest, next.Number);
        return Task.CompletedTask;
    });
}

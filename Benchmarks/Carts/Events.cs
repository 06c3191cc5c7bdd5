using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Counts the events that have reached the subscribers in this process.</summary>
public sealed class Events
{
    public const string Durable = "durable", Memory = "memory", Namespace = "carts";
    private long _delivered;

    public long Delivered => Interlocked.Read(ref _delivered);

    public void Count() => Interlocked.Increment(ref _delivered);
}

[GenerateSerializer]
public sealed record CartEvent(long Number, string Text);

[ImplicitStreamSubscription(Events.Namespace)]
public sealed class SubscriberGrain(Events events) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    private long _newest;

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<CartEvent>().ResumeAsync((next, _) =>
    {
        // An event that arrives again does not count.
        if (next.Number > _newest) events.Count();
        _newest = Math.Max(_newest, next.Number);
        return Task.CompletedTask;
    });
}

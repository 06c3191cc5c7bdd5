using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Clerk;

namespace Quorleans.ChaosApplication;

public interface IExplicitGrain : IGrainWithStringKey
{
    Task Subscribe();
}

/// <summary>Stores the events of the stream with its key, in the order of their first deliveries.</summary>
public abstract class SubscriberGrain(IPersistentState<Numbers> events, Plant plant) : Grain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<long>().ResumeAsync(ReceiveAsync);

    protected Task ReceiveAsync(long number, StreamSequenceToken? token)
    {
        if (plant.IsOn) events.State.Items.Remove(number - 1);
        if (!events.State.Items.Contains(number)) events.State.Items.Add(number);
        // Also for a repeated event: its first write may have failed.
        return events.WriteStateAsync();
    }
}

[ImplicitStreamSubscription(Events.Namespace)]
public sealed class ImplicitGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> events, Plant plant)
    : SubscriberGrain(events, plant), IGrainWithStringKey;

public sealed class ExplicitGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> events, Plant plant)
    : SubscriberGrain(events, plant), IExplicitGrain
{
    public Task Subscribe() =>
        this.GetStreamProvider(Events.Provider).GetStream<long>(Events.Namespace, this.GetPrimaryKeyString()).SubscribeAsync(ReceiveAsync);
}

internal static class Events
{
    public const string Provider = "events", Namespace = "numbers";

    public static void MapEvents(this IEndpointRouteBuilder routes)
    {
        routes.MapPost("/streams/{key}", static (string key, IGrainFactory grains) => grains.GetGrain<IExplicitGrain>(key).Subscribe());
        routes.MapPost("/streams/{key}/{number:long}", static (string key, long number, IClusterClient client) =>
            client.GetStreamProvider(Provider).GetStream<long>(Namespace, key).OnNextAsync(number));
        // The queues to which a silo has forwarded events.
        routes.MapPost("/receipts", static async (IClerk clerk) => await clerk.ScanAllAsync(new() { Prefix = "$streams/"u8.ToArray() })
            .CountAsync(static item => item.Key.Span.EndsWith("/receipts"u8)));
    }
}

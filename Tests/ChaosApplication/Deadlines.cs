using System.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Providers;

namespace Quorleans.ChaosApplication;

/// <summary>A timed event.</summary>
/// <param name="Number">Its number, from 1 on.</param>
/// <param name="At">Its time, by the client's clock.</param>
/// <param name="NotBefore">The timestamp before which it is early. All processes share the monotonic clock, which never jumps.</param>
[GenerateSerializer]
public sealed record Deadline(long Number, DateTimeOffset At, long NotBefore);

public interface IPlannerGrain : IGrainWithStringKey
{
    Task Schedule(Deadline[] deadlines);
}

/// <summary>Stores the numbers of deadlines, and commits their events in the same write.</summary>
public sealed class PlannerGrain([AtomicState(Numbers.StateName)] IAtomicState<Numbers> scheduled, Plant plant) : Grain, IPlannerGrain
{
    public Task Schedule(Deadline[] deadlines) => scheduled.UpdateAsync((state, outbox) =>
    {
        IAsyncStream<Deadline> bell =
            this.GetStreamProvider(Events.Provider).GetStream<Deadline>(Deadlines.Bell, this.GetPrimaryKeyString());
        foreach (Deadline deadline in deadlines)
        {
            state.Items.Add(deadline.Number);
            if (plant.IsOn) outbox.Add(bell, deadline);
            else outbox.Add(bell, deadline, at: deadline.At);
        }
    });
}

/// <summary>Stores the number of each event that arrives, and negates it if the event is early.</summary>
[ImplicitStreamSubscription(Deadlines.Bell)]
public sealed class BellGrain([AtomicState(Numbers.StateName)] IAtomicState<Numbers> rung)
    : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        rung.ResumeAsync(handleFactory.Create<Deadline>(), static (deadline, inbox) =>
        {
            bool isEarly = Stopwatch.GetTimestamp() < deadline.NotBefore;
            return inbox.UpdateAsync((state, _) => state.Items.Add(isEarly ? -deadline.Number : deadline.Number));
        });
}

internal static class Deadlines
{
    public const string Bell = "bell";

    public static void MapDeadlines(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/deadlines/{key}", static async (string key, Deadline[] deadlines, IGrainFactory grains) =>
        {
            await grains.GetGrain<IPlannerGrain>(key).Schedule(deadlines);
            return true;
        });
}

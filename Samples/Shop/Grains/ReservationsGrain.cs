using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Providers;

namespace Quorleans.Samples.Shop.Grains;

/// <summary>The products that are put aside for a customer; the key is the customer's name.</summary>
[Alias("shop.IReservationsGrain")]
public interface IReservationsGrain : IGrainWithStringKey
{
    /// <summary>The reservations.</summary>
    [Alias("Get")]
    Task<Reservation[]> Get();

    /// <summary>Reserves a product, or extends its reservation.</summary>
    [Alias("Reserve")]
    Task Reserve(string product);

    /// <summary>Ends a reservation before it lapses.</summary>
    [Alias("Release")]
    Task Release(string product);
}

/// <summary>A reservation. It is also the event that ends it.</summary>
/// <param name="Product">The product.</param>
/// <param name="Until">The time at which it lapses.</param>
[GenerateSerializer, Immutable, Alias("shop.Reservation")]
public sealed record Reservation(string Product, DateTimeOffset Until);

/// <summary>Each reservation commits with an event for its end. So it lapses, also if the shop is down at that time.</summary>
/// <param name="state">The reservations, in the default storage.</param>
/// <param name="configuration">Has the setting <c>Shop:ReservationSeconds</c>.</param>
/// <param name="time">The clock.</param>
[ImplicitStreamSubscription(Lapses)]
public sealed class ReservationsGrain(
    [AtomicState("reservations")] IAtomicState<List<Reservation>> state, IConfiguration configuration, TimeProvider time)
    : Grain, IReservationsGrain, IStreamSubscriptionObserver
{
    private const string Lapses = "lapses";

    private IAsyncStream<Reservation> ToSelf => this.GetOwnStream<Reservation>(Orders.Provider, Lapses);

    /// <inheritdoc/>
    public Task<Reservation[]> Get() => Task.FromResult(state.State.ToArray());

    /// <inheritdoc/>
    public Task Reserve(string product) => state.UpdateAsync((all, outbox) =>
    {
        Reservation reservation = new(product, time.GetUtcNow().AddSeconds(configuration.GetValue("Shop:ReservationSeconds", 20.0)));
        all.RemoveAll(one => one.Product == product);
        all.Add(reservation);
        outbox.Add(ToSelf, reservation, at: reservation.Until);
    });

    /// <inheritdoc/>
    public Task Release(string product) => state.UpdateAsync((all, _) => all.RemoveAll(one => one.Product == product));

    /// <summary>Ends the reservations. The event of one that was released or extended still arrives, but equals none in the list.</summary>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        state.ResumeAsync(handleFactory.Create<Reservation>(), async (lapsed, inbox) =>
        {
            // An update would create the state of a deleted customer again.
            if (state.State.Contains(lapsed)) await inbox.UpdateAsync((all, _) => all.Remove(lapsed));
        });
}

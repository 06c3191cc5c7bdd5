using Quorleans.Samples.Shop.Grains;

namespace Quorleans.Samples.Shop;

/// <summary>The routes of a customer's reservations.</summary>
internal static class ReservationRoutes
{
    public static void MapReservations(this IEndpointRouteBuilder app)
    {
        RouteGroupBuilder routes = app.MapGroup("/carts/{customer}/reservations");
        routes.MapGet("", (string customer, IGrainFactory grains) => grains.GetGrain<IReservationsGrain>(customer).Get());
        routes.MapPost("/{product}", (string customer, string product, IGrainFactory grains) =>
            grains.GetGrain<IReservationsGrain>(customer).Reserve(product));
        routes.MapDelete("/{product}", (string customer, string product, IGrainFactory grains) =>
            grains.GetGrain<IReservationsGrain>(customer).Release(product));
    }
}

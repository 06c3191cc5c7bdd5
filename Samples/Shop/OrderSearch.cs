using Quorleans.Providers;
using Quorleans.Samples.Shop.Grains;

namespace Quorleans.Samples.Shop;

/// <summary>Pages that read the stored orders. They activate no grain.</summary>
internal static class OrderSearch
{
    public static void MapOrderSearch(this WebApplication app)
    {
        app.MapGet("/customers/{customer}/orders", FindAsync);

        // Full scans, for reports.
        app.MapGet("/shipments", (GrainStates states) =>
            states.ListAllAsync<OrderState>(states.TypeOf<OrderGrain>(), OrderGrain.StateName).Select(stored => stored.State));
        app.MapGet("/orders/all", (GrainStates states) =>
            states.ListAllAsync<OrderState>(states.TypeOf<OrderGrain>(), OrderGrain.StateName).Select(stored => stored.State.Order));
    }

    // One page of the index. The caller passes the page's continuation to get the next one.
    private static async Task<IResult> FindAsync(string customer, string? continuation, GrainStates states, CancellationToken cancel)
    {
        try
        {
            GrainPage<GrainId> page = await states.FindAsync(OrderGrain.ByCustomer, customer, limit: 50, continuation, cancel);
            StoredState<OrderState>?[] found =
                await Task.WhenAll(page.Items.Select(order => states.ReadAsync<OrderState>(order, OrderGrain.StateName, cancel)));
            return Results.Ok(new { Orders = found.Select(stored => stored?.State.Order).OfType<Order>(), page.Continuation });
        }
        catch (IndexNotReadyException e)
        {
            return Results.Problem(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
        }
        catch (ArgumentException e)
        {
            return Results.Problem(e.Message, statusCode: StatusCodes.Status400BadRequest);
        }
    }
}

using Quorleans.Providers;
using Quorleans.Samples.Shop.Grains;

namespace Quorleans.Samples.Shop;

/// <summary>A customer's orders, newest first, with filters and pages. The list activates no grain.</summary>
internal static class OrderList
{
    private const int PageSize = 5, MostCounted = 1_000;
    private const string All = "all", Open = "open", Shipped = "shipped";

    /// <summary>Has each order twice: among all orders of its customer, and among those with its status.</summary>
    public static GrainIndex<OrderState, (string Customer, string Status, DateTimeOffset At)> Recent { get; } =
        new("recent", grainType: "order", OrderGrain.StateName, ValuesOf) { IsDescending = true };

    public static void MapOrderList(this WebApplication app) => app.MapGet("/customers/{customer}/orders/recent", ListAsync);

    private static string StatusOf(OrderState stored) => stored.Parcels > 0 ? Shipped : Open;

    private static IEnumerable<(string, string, DateTimeOffset)> ValuesOf(OrderState stored) =>
        stored.Order is { } order ? [(order.Customer, All, order.At), (order.Customer, StatusOf(stored), order.At)] : [];

    private static async Task<IResult> ListAsync(
        string customer, string? status, string? product, string? continuation, GrainStates states, CancellationToken cancel)
    {
        if (status is not (null or All or Open or Shipped))
            return Results.Problem($"The status must be {All}, {Open} or {Shipped}.", statusCode: StatusCodes.Status400BadRequest);

        // The index selects the customer and the status. The product is not in it, so a predicate filters the states that it finds.
        GrainQuery<OrderState> query = Recent.Query().With(customer).With(status ?? All);
        GrainPageOptions<OrderState> options = new()
        {
            Limit = PageSize,
            Continuation = continuation,
            Where = string.IsNullOrEmpty(product) ? null : stored => stored.Order!.Items.ContainsKey(product),
        };
        try
        {
            GrainPage<StoredState<OrderState>> page = await states.QueryAsync(query, options, cancel);

            // A count reads no states, so it cannot apply the predicate.
            long? count = options.Where is null ? await states.CountAsync(query, MostCounted, cancel) : null;
            var orders = page.Items.Select(stored => new { stored.State.Order, Status = StatusOf(stored.State) });
            return Results.Ok(new { Orders = orders, Count = count, IsCountCut = count == MostCounted, page.Continuation, page.IsPartial });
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

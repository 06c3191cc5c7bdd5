using Orleans.Streams;
using Quorleans.Samples.Shop;
using Quorleans.Samples.Shop.Grains;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo =>
{
    // Clustering, grain states and reminders: all in this process, on its own disk. The defaults are those for production.
    silo.UseQuorleans().UseQuorleansDefaults(QuorleansDefaults.V0_11);
    silo.AddQuorleansIndex(OrderGrain.ByCustomer);
    silo.AddQuorleansIndex(OrderList.Recent);

    // After a change of a class, only names and attributes decide where a stored value belongs.
    silo.UseQuorleansStrictClasses();

    // The streams are on the same disks, so they need no broker. With implicit subscribers only, Orleans keeps no state for each stream.
    silo.AddQuorleansStreams(Orders.Provider, configureOrleans: orleans => orleans.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly));
});

// A grain in any process reaches the pages that are connected to any other.
builder.Services.AddSignalR().AddQuorleans();
builder.Services.AddHealthChecks().AddQuorleans().AddQuorleansMayStop();
OperatorLogin.AddTo(builder.Services);

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz", new() { Predicate = check => check.Tags.Contains("ready") });
app.MapHealthChecks("/may-stop", new() { Predicate = check => check.Tags.Contains("may-stop") });
app.MapHealthChecks("/healthz", new() { Predicate = _ => false });

// The store's status page, and the browser for its data. Outside Development they need a policy.
RouteGroupBuilder operators = app.MapGroup("");
if (!app.Environment.IsDevelopment()) operators.RequireAuthorization(policy => policy.RequireRole(OperatorLogin.Role));
operators.MapQuorleans();
operators.MapQuorleansBrowser();
app.UseDefaultFiles();
app.UseStaticFiles();

RouteGroupBuilder cart = app.MapGroup("/carts/{customer}");
cart.MapGet("", (string customer, IGrainFactory grains) => grains.GetGrain<ICartGrain>(customer).Get());
cart.MapPost("/items/{product}", (string customer, string product, IGrainFactory grains) => grains.GetGrain<ICartGrain>(customer).Add(product));
cart.MapDelete("/items/{product}", (string customer, string product, IGrainFactory grains) => grains.GetGrain<ICartGrain>(customer).Remove(product));
cart.MapPost("/checkout", (string customer, IGrainFactory grains) => grains.GetGrain<ICartGrain>(customer).CheckOut());
app.MapGet("/orders", (IGrainFactory grains) => grains.GetGrain<IWarehouseGrain>(Orders.Warehouse).Latest());
app.MapOrderSearch();
app.MapOrderList();
app.MapHub<OrderHub>("/live");
app.MapGet("/process", () => Environment.ProcessId);
app.MapReservations();
await app.RunAsync();

using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Security.Claims;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.StackExchangeRedis;
using Quorleans.HubApplication;

// A silo or an Orleans client with hubs. With the setting Redis, one hub uses Microsoft's backplane, so both run in the same processes.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
if (builder.Configuration.GetValue<bool>("IsClient")) builder.UseOrleansClient(static client => client.UseQuorleansClustering());
else builder.UseOrleans(static silo => silo.UseQuorleans().UseQuorleansFailureDetection());
ISignalRServerBuilder signalR = builder.Services.AddSignalR().AddQuorleans();
if (!builder.Configuration.GetValue<bool>("OnlyJson")) signalR.AddMessagePackProtocol();
string? redis = builder.Configuration["Redis"];
if (redis is not null)
{
    builder.Services.Configure<RedisOptions>(options => options.Configuration = StackExchange.Redis.ConfigurationOptions.Parse(redis));
    builder.Services.AddSingleton<HubLifetimeManager<RedisRoom>, RedisHubLifetimeManager<RedisRoom>>();
}

ConcurrentDictionary<string, long> dropped = new();
using MeterListener meters = new();
meters.InstrumentPublished = static (instrument, listener) =>
{
    if (instrument.Name == "quorleans.backplane.dropped") listener.EnableMeasurementEvents(instrument);
};
meters.SetMeasurementEventCallback<long>((_, count, tags, _) =>
    dropped.AddOrUpdate((string)tags[0].Value!, count, (_, sum) => sum + count));
meters.Start();

WebApplication app = builder.Build();
app.Use(static (http, next) =>
{
    if (http.Request.Query["user"] is [string user]) http.User = new(new ClaimsIdentity([new(ClaimTypes.NameIdentifier, user)], "query"));
    return next(http);
});
app.MapRoom<Room>("/room");
app.MapRoom<OtherRoom>("/other");
if (redis is not null) app.MapRoom<RedisRoom>("/redis");
// Here only the backplane's limit closes a connection whose client does not read.
app.MapHub<Room>("/patient", static (HttpConnectionDispatcherOptions options) => options.TransportSendTimeout = TimeSpan.FromHours(1));
app.MapGet("/readyz", static () => "ready");
app.MapPost("/dropped", (string reason) => dropped.GetValueOrDefault(reason));
app.MapPost("/farewell", static (IGrainFactory grains) => grains.GetGrain<IHeraldGrain>(Guid.NewGuid()).SayFarewellAtStop());
app.MapPost("/dispose", (HttpResponse response) => response.OnCompleted(() =>
{
    _ = Task.Run(() => app.DisposeAsync().AsTask());
    return Task.CompletedTask;
}));
await app.RunAsync();

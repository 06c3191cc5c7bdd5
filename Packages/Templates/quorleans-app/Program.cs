using Company.App;
#if (kubernetes)
using OpenTelemetry.Metrics;
#endif

// To reload appsettings.json, ASP.NET would watch all files below this folder, and wake up at each write of the store.
WebApplicationBuilder builder = WebApplication.CreateBuilder(["--hostBuilder:reloadConfigOnChange=false", .. args]);
builder.UseOrleans(silo =>
{
    // The data is in ./quorleans. Properties/launchSettings.json sets the archive, so that tests do not write to it.
    silo.UseQuorleans();

    // The settings that version 0.11 recommends for production, such as load shedding. Your own settings win.
    silo.UseQuorleansDefaults(QuorleansDefaults.V0_11);

    // After a change of a class, only names and attributes decide where a stored value belongs. Tests/ClassTests.cs checks them.
    silo.UseQuorleansStrictClasses();
});
builder.Services.AddHealthChecks().AddQuorleans().AddQuorleansMayStop();
#if (kubernetes)
builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter("Quorleans").AddPrometheusExporter());
#endif

WebApplication app = builder.Build();
app.MapHealthChecks("/readyz", new() { Predicate = check => check.Tags.Contains("ready") });
app.MapHealthChecks("/may-stop", new() { Predicate = check => check.Tags.Contains("may-stop") });
#if (kubernetes)
app.MapHealthChecks("/healthz", new() { Predicate = _ => false });
// The chart opens this port for its PodMonitor. The web Service does not lead to it.
app.UseOpenTelemetryPrometheusScrapingEndpoint(http => http.Connection.LocalPort == 9464);
#endif

RouteGroupBuilder cart = app.MapGroup("/carts/{id}");
cart.MapGet("", (string id, IGrainFactory grains) => grains.GetGrain<ICartGrain>(id).Get());
cart.MapPost("/items/{product}", (string id, string product, IGrainFactory grains) => grains.GetGrain<ICartGrain>(id).Add(product));
cart.MapDelete("/items", (string id, IGrainFactory grains) => grains.GetGrain<ICartGrain>(id).Empty());

if (app.Environment.IsDevelopment())
{
    // In other environments, the status page and the browser need an authorization policy.
    app.MapQuorleans();
    app.MapQuorleansBrowser();
    app.MapGet("/", () => Results.Redirect("/quorleans/browser"));
    app.MapGet("/pid", () => Environment.ProcessId);
    app.Lifetime.ApplicationStarted.Register(() =>
        app.Logger.LogInformation("Browse the grains at {Url}/quorleans/browser", app.Urls.FirstOrDefault()));
}

app.Run();

using System.Net;
using System.Reflection;
using System.Runtime.InteropServices;
using Orleans.Configuration;
using Orleans.Streams;
using Quorleans.Benchmarks.Carts;
using StackExchange.Redis;

// The application of `Benchmarks -- application`. Its silo is set up as that of the template quorleans-app.
WebApplicationBuilder builder = WebApplication.CreateBuilder(["--hostBuilder:reloadConfigOnChange=false", .. args]);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
ConfigurationManager settings = builder.Configuration;
bool isScale = settings.GetValue<bool>("Scale");
// .NET looks for an imported function in the named library itself, so the log's syncs would miss a preloaded one.
if (settings["LD_PRELOAD"] is not null)
{
    NativeLibrary.SetDllImportResolver(
        Assembly.Load("Quorleans.Raft.Storage"), static (name, _, _) => name == "libc" ? NativeLibrary.GetMainProgramHandle() : 0);
}

builder.UseOrleans(silo =>
{
    bool hasStreams = settings.GetValue<bool>("Streams");
    if (settings["Redis"] is { } redis)
        silo.AddRedisGrainStorageAsDefault(options => options.ConfigurationOptions = ConfigurationOptions.Parse(redis));
    else if (settings["ProtectedRedis"] is { } primaryRedis) ProtectedRedisStorage.AddTo(silo, primaryRedis, settings["Certificates"]!);
    else if (settings["PostgreSQL"] is { } postgres)
    {
        foreach (string name in (string[])["Default", "PubSubStore"])
            silo.AddAdoNetGrainStorage(name, options => (options.Invariant, options.ConnectionString) = ("Npgsql", postgres));
        if (hasStreams)
            silo.AddAdoNetStreams(Events.Durable, options => (options.Invariant, options.ConnectionString) = ("Npgsql", postgres));
    }
    else
    {
        if (settings.GetValue<int?>("HighestVersion") is not { } highest) silo.UseQuorleans();
        else silo.UseQuorleans(options => options.ConfigureNode = node => node with { HighestVersion = highest });
        if (hasStreams) silo.AddQuorleansStreams(Events.Durable);
        if (isScale) silo.Services.Configure<StreamPubSubOptions>(Events.Durable, all => all.PubSubType = StreamPubSubType.ImplicitOnly);
        if (hasStreams && !isScale) silo.AddMemoryStreams(Events.Memory);
        silo.UseTemplateSettings(settings);
        if (isScale) silo.SpreadGrainsEvenly(settings);
    }

    // The other stores and the earlier versions get the cache of the defaults, too.
    long heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    silo.Configure<GrainDirectoryOptions>(directory => directory.CacheSize = (int)Math.Min(heapBytes / 10_000, 1_000_000));

    if (settings.GetValue<bool>("Lists")) OrderLists.AddTo(silo);
    if (settings["PrimarySilo"] is { } primary) silo.UseDevelopmentClustering(IPEndPoint.Parse(primary));
    // The mere presence of this class lets the autopilot create further groups.
    if (!settings.GetValue<bool>("Placement"))
        silo.Services.PostConfigure<GrainTypeOptions>(static options => options.Classes.Remove(typeof(LeaderCartGrain)));
});
builder.Services.AddSingleton<Events>().AddSingleton<Callers>();
if (isScale) builder.Services.AddAuthorization();
// The open loop stands for many users, so one connection must not limit it.
builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Limits.Http2.MaxStreamsPerConnection = 100_000);

WebApplication app = builder.Build();
#if !BEFORE_0_9
app.MapDeadlines();
if (isScale) app.MapScale();
#endif
app.MapGet("/silos", static async (IGrainFactory grains) => (await grains.GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count);
app.MapPost("/load", static (Load load, Callers callers) =>
{
    // The calls of an admitted request pass load shedding. These stand for many requests, so each must meet it.
    using (ExecutionContext.SuppressFlow()) return Task.Run(() => callers.RunAsync(load));
});
app.MapPost("/orders", static (IGrainFactory grains) =>
    grains.GetGrain<ICartGrain>(GrainId.Create("localcart", Guid.NewGuid().ToString("N"))).RunAsync(Work.WriteAndLeave, lines: 5));
app.MapGet("/delivered", static (Events events) => events.Delivered);
await app.RunAsync();

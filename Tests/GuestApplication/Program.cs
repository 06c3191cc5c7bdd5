using Orleans.Runtime.Placement;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.GuestApplication;

// An application as a user of the package writes it. Everything about the cluster comes from the configuration, here the command line.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo.AddMemoryStreams(NewsGrain.Provider).UseQuorleans(options =>
{
    if (builder.Configuration.GetValue<int?>("ElectionTicks") is { } ticks)
        options.ConfigureNode = node => node with { Raft = node.Raft with { ElectionTicks = ticks } };
}));
if (builder.Configuration.GetValue<bool>("FastFailureDetection")) builder.UseOrleans(static silo => silo.UseQuorleansFailureDetection());
WebApplication app = builder.Build();
app.MapQuorleans();

// Each request adds a mark of its own to a list, so that a lost and a doubled one show.
app.MapPost("/marks/{list}/{mark}", static async (string list, string mark, IClerk clerk) => await clerk.AppendAsync($"marks/{list}", $"{mark} "));
app.MapGet("/marks/{list}", static (string list, IClerk clerk) => clerk.GetStringAsync($"marks/{list}"));
app.MapPost("/counters/{name}/{mark}", static (string name, string mark, IGrainFactory grains) => grains.GetGrain<ICounterGrain>(name).Add(mark));
app.MapPost("/counters/{name}/notes/{mark}", static (string name, string mark, IGrainFactory grains) => grains.GetGrain<ICounterGrain>(name).Note(mark));
app.MapGet("/counters/{name}/here", static (string name, IGrainFactory grains, ILocalSiloDetails silo) =>
{
    RequestContext.Set(IPlacementDirector.PlacementHintKey, silo.SiloAddress);
    return grains.GetGrain<ICounterGrain>(name).Read();
});
app.MapGet("/counters/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<ICounterGrain>(name).Read());
app.MapGet("/greetings/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<IGreeterGrain>(name).Greet());
app.MapGet("/nodes/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<IGardenNodeGrain>(name).Name());
app.MapPost("/news/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<INewsGrain>(name).Subscribe());
app.MapGet("/news/{name}", static (string name, IGrainFactory grains) => grains.GetGrain<INewsGrain>(name).CountSubscriptions());
// These need the stream provider that a test selects in the settings.
app.MapPost("/events/{name}/{number:int}", static (string name, int number, IClusterClient client) =>
    client.GetStreamProvider(EventGrain.Provider).GetStream<int>(StreamId.Create(EventGrain.Namespace, name)).OnNextAsync(number));
app.MapPost("/events/{name}/subscribe", static (string name, IGrainFactory grains) => grains.GetGrain<IFollowerGrain>(name).Subscribe());
app.MapPost("/events/pause", static () => EventGrain.IsPaused = true);
// The hint puts all grains into this process, so the caller knows how many of its threads are blocked.
app.MapPost("/blocks/{count:int}/{milliseconds:int}", static (int count, int milliseconds, IGrainFactory grains, ILocalSiloDetails silo) =>
    Task.WhenAll(Enumerable.Range(0, count).Select(i =>
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo.SiloAddress);
        return grains.GetGrain<IGreeterGrain>($"{Environment.ProcessId}-{i}").Block(milliseconds);
    })));
// Blocks every thread of the pool, also those that it adds, until a file is deleted.
app.MapPost("/starve", static (string file) => Task.WhenAll(Enumerable.Range(0, 2000).Select(_ => Task.Factory.StartNew(() =>
{
    while (File.Exists(file)) Thread.Sleep(100);
}, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default))));
app.MapPost("/flood/{items:int}", static (int items, IGrainFactory grains) =>
    Task.WhenAll(Flood.RunAsync(items, passes: 3), grains.GetGrain<ICounterGrain>($"{Guid.NewGuid()}").Add("flood")));
app.MapGet("/terms/{group}/{node}", static async (string group, string node, IGrainFactory grains) =>
    (await grains.GetGrain<IRaftReplicaGrain>($"{group}/{node}").GetState()).Term);
// A word for each replica of a node: the group, and from its leader "=" and the voters, with "?" for one that does not answer.
app.MapGet("/groups/{node}", static async (string node, IGrainFactory grains) => string.Join(' ',
    from replica in (await grains.GetGrain<INodeGrain>(node).GetDetails()).Replicas
    let voters = replica.Members.Where(static one => !one.IsLearner).Select(static one => one.IsActive ? one.Node : "?").Order()
    select replica is { IsLeader: true, IsChanging: false } ? $"{replica.Group}={string.Join(',', voters)}" : replica.Group));
app.MapGet("/silos", static (IClusterMembershipService membership) => membership.CurrentSnapshot.Members.Values.Count(static silo => silo.Status == SiloStatus.Active));
await app.RunAsync();

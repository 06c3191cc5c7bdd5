// The application of RolloutTests. Each edition replaces the words in capitals. Event number N goes to the grains with the key N.
#define UNIT
#define NOTE
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.Hosting;
using Orleans.Runtime.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;
using CODE;

GrainIndex<Tally, long>[] indexes = [.. ((string[])["planner", "persistent", "classic", "generic`1[[int]]", "generic`1", "journal"])
    .Select(type => new GrainIndex<Tally, long>("INDEX", type, "state", tally => [tally.Number % DIVISOR]) { Version = VERSION })];
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo =>
{
    TEMPLATE

    // Six silos and other tests share the cores, so a silo may be silent for longer than the template allows.
    silo.Configure<ClusterMembershipOptions>(
        members => members.ProbeTimeout = members.MinProbeTimeout = members.MaxProbeTimeout = TimeSpan.FromSeconds(15));
    silo.AddQuorleansStreams("PROVIDER", options => options.Queues = QUEUES);
    silo.AddStateStorageBasedLogConsistencyProviderAsDefault();
    foreach (GrainIndex index in indexes.Where(index => index.Name != "none")) silo.AddQuorleansIndex(index);
});
builder.Services.AddAuthorization().AddHealthChecks().AddQuorleans();
WebApplication app = builder.Build();
app.UseDeveloperExceptionPage();
app.MapHealthChecks("/readyz");
app.MapQuorleans().RequireAuthorization(policy => policy.RequireAssertion(_ => true));
app.MapGet("/price/{type}/{key}/{action}/{value}", async (string type, string key, string action, long value, IGrainFactory grains) =>
{
    IPrice price = grains.GetGrain<IPrice>(GrainId.Create(type, key));
    if (action == "set") return await price.Set(value);
    if (action == "decline") await Task.WhenAll(price.Decline(), price.Wait());
    if (action == "migrate") await price.Migrate(value);
    return await price.View();
});
app.MapGet("/price/{type}/{key}", async (string type, string key, GrainStates states) =>
    (await states.ReadAsync<Price>(GrainId.Create(type, key), "state")).State.Show());
app.MapGet("/plan/{number}/{seconds}", async (long number, int seconds, IGrainFactory grains) =>
{
    // While silos have a class in different namespaces, Orleans cannot find it by its interface.
    await grains.GetGrain<IPlanner>(GrainId.Create("planner", $"{number:X}+x")).Plan(DateTimeOffset.UtcNow.AddSeconds(seconds));
    foreach (string type in (string[])["persistent", "classic"])
        await grains.GetGrain<IKeeper>(GrainId.Create(type, $"{number}")).Keep(number);
    await grains.GetGrain<IGeneric<int>>(GrainId.Create("generic`1[[int]]", $"{number:X}")).Keep(number);
});
app.MapGet("/stored/{type}", (string type, GrainStates states) =>
    states.ListAllAsync<Tally>(GrainType.Create(type), "state").Select(stored => stored.State));
app.MapGet("/lists", async (GrainStates states) =>
{
    try
    {
        foreach (GrainIndex<Tally, long> index in indexes[..4])
        {
            long[] all = await states.ListAllAsync<Tally>(index.GrainType, "state").Select(stored => stored.State.Number).ToArrayAsync();
            var page = await states.QueryAsync(index.Query().With(1), new() { Limit = 1000 });
            var expected = all.Where(number => number % DIVISOR == 1).Order();
            if (all is [] || !page.Items.Select(stored => stored.State.Number).Order().SequenceEqual(expected)) return $"{index} differs";
        }

        return "equal";
    }
    catch (IndexNotReadyException e)
    {
        return e.Message;
    }
});
app.Run();

[GenerateSerializer]
public sealed class Tally
{
    [Id(0)] public long Number { get; set; }
    [Id(1)] public int Rings { get; set; }
    [Id(2)] public string Provider { get; set; }
}

// The editions convert a unit in both directions, and add a member. Orleans' binary format would lose all three values.
[GenerateSerializer]
#if Cents
[RetiredMember("Euros", 0)]
#endif
public sealed class Price
{
#if Cents
    [Id(1)] public long Cents { get; set; }

    public long Get() => Cents;

    public void Put(long cents) => Cents = cents;

    [ConvertStored]
    private static void FromEuros(JsonObject json)
    {
        if (json["Euros"] is { } euros) json["Cents"] = (decimal)euros * 100;
        json.Remove("Euros");
    }
#else
    [Id(0)] public decimal Euros { get; set; }

    public long Get() => (long)(Euros * 100);

    public void Put(long cents) => Euros = cents / 100m;

    [ConvertStored]
    private static void FromCents(JsonObject json)
    {
        if (json["Cents"] is { } cents) json["Euros"] = (decimal)cents / 100;
        json.Remove("Cents");
    }
#endif
    [Id(2)] public int Views { get; set; }
    public long WithoutId { get; set; }
#if Noted
    [Id(3)] public long Note { get; set; }
#endif

    public Dictionary<string, long> Show() => new()
    {
        ["Amount"] = Get(), ["WithoutId"] = WithoutId,
#if Noted
        ["Note"] = Note,
#endif
    };

    public void Set(long value)
    {
        Put(value);
        WithoutId = value;
#if Noted
        Note = value;
#endif
    }
}

[GenerateSerializer]
public sealed record Seen(string Node, Dictionary<string, long> Members);

public interface IPrice : IGrainWithStringKey
{
    Task<Seen> Set(long value);
    Task<Seen> View();
    Task Decline();
    Task Wait();
    Task Migrate(long silo);
}

// The behaviour of both kinds of price grains.
public sealed class Pricing(IGrainContext grain, Func<Price> price, Func<Task> write)
{
    public Task<Seen> Set(long value)
    {
        price().Set(value);
        return View();
    }

    public async Task<Seen> View()
    {
        price().Views++;
        await write();
        var settings = grain.ActivationServices.GetRequiredService<Microsoft.Extensions.Configuration.IConfiguration>();
        return new(settings["Orleans:Quorleans:Node"], price().Show());
    }

    // A slow service declines the change. The grain drops it by ending the activation.
    public async Task Decline()
    {
        price().Put(-1);
        await Task.Delay(1000);
        ((IGrainBase)grain.GrainInstance).DeactivateOnIdle();
    }

    public Task Migrate(long silo)
    {
        SiloAddress[] silos = [.. grain.ActivationServices.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members
            .Where(member => member.Value.Status == SiloStatus.Active).Select(member => member.Key)];
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silos[silo % silos.Length]);
        ((IGrainBase)grain.GrainInstance).MigrateOnIdle();
        return Task.CompletedTask;
    }
}

public sealed class PriceGrain([PersistentState("state")] IPersistentState<Price> price) : Grain, IPrice
{
    private Pricing Pricing => new(GrainContext, () => price.State, price.WriteStateAsync);
    public Task<Seen> Set(long value) => Pricing.Set(value);
    public Task<Seen> View() => Pricing.View();
    public Task Decline() => Pricing.Decline();
    public Task Wait() => Task.CompletedTask;
    public Task Migrate(long silo) => Pricing.Migrate(silo);
}

public sealed class OldPriceGrain : Grain<Price>, IPrice
{
    private Pricing Pricing => new(GrainContext, () => State, WriteStateAsync);
    public Task<Seen> Set(long value) => Pricing.Set(value);
    public Task<Seen> View() => Pricing.View();
    public Task Decline() => Pricing.Decline();
    public Task Wait() => Task.CompletedTask;
    public Task Migrate(long silo) => Pricing.Migrate(silo);
}

public interface IPlanner : IGrainWithIntegerCompoundKey { Task Plan(DateTimeOffset at); }
public interface IKeeper : IGrainWithStringKey { Task Keep(long number); }
public interface IGeneric<T> : IGrainWithIntegerKey { Task Keep(long number); }

namespace CODE
{
    public abstract class Ringing(IAtomicState<Tally> tally) : Grain, IStreamSubscriptionObserver
    {
        public Task OnSubscribed(IStreamSubscriptionHandleFactory handles) => tally.ResumeAsync(
            handles.Create<long>(), (number, inbox) => inbox.UpdateAsync((state, _) => { state.Number = number; state.Rings++; }));
    }

    [ImplicitStreamSubscription("own-STREAMS")]
    public sealed class PlannerGrain([AtomicState("state")] IAtomicState<Tally> tally) : Ringing(tally), IPlanner
    {
        public Task Plan(DateTimeOffset at) => tally.UpdateAsync((state, outbox) =>
        {
            if (state.Provider is not null) return;
            state.Number = this.GetPrimaryKeyLong(out string _);
            state.Provider = "PROVIDER";
            outbox.Add(this.GetOwnStream<long>("PROVIDER", "own-STREAMS"), state.Number, at);
            outbox.Add(this.GetStreamProvider("PROVIDER").GetStream<long>("STREAMS", $"{state.Number}"), state.Number, at);
        });
    }

#if !None
    [ImplicitStreamSubscription("STREAMS")]
    public sealed class SUBSCRIBERGrain([AtomicState("state")] IAtomicState<Tally> tally) : Ringing(tally), IGrainWithIntegerKey;
#endif

    public sealed class PersistentGrain([PersistentState("state")] IPersistentState<Tally> tally) : Grain, IKeeper
    {
        public Task Keep(long number) { tally.State.Number = number; return tally.WriteStateAsync(); }
    }

    public sealed class ClassicGrain : Grain<Tally>, IKeeper
    {
        public Task Keep(long number) { State.Number = number; return WriteStateAsync(); }
    }

    [GrainType("generic`1")]
    public sealed class GenericGrain<T> : Grain<Tally>, IGeneric<T>
    {
        public Task Keep(long number) { State.Number = number; return WriteStateAsync(); }
    }

    public sealed class JournalGrain : JournaledGrain<Tally>, IGrainWithStringKey;
}

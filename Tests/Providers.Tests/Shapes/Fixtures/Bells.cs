// The application of RolloutTests. Each edition replaces the words in capitals. Event number N goes to the grains with the key N.
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.EventSourcing;
using Orleans.Hosting;
using Orleans.Streams;
using Orleans.Streams.Core;
using CODE;

GrainIndex<Tally, long>[] indexes = [.. ((string[])["planner", "persistent", "classic", "generic`1[[int]]", "generic`1", "journal"])
    .Select(type => new GrainIndex<Tally, long>("INDEX", type, "state", tally => [tally.Number % DIVISOR]) { Version = VERSION })];
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo =>
{
    silo.UseQuorleans().UseQuorleansPlacement().AddQuorleansStreams("PROVIDER", options => options.Queues = QUEUES);
    silo.AddStateStorageBasedLogConsistencyProviderAsDefault();
    foreach (GrainIndex index in indexes.Where(index => index.Name != "none")) silo.AddQuorleansIndex(index);
});
builder.Services.AddHealthChecks().AddQuorleans();
WebApplication app = builder.Build();
app.UseDeveloperExceptionPage();
app.MapHealthChecks("/readyz");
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

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace Quorleans.Providers.Tests.Storage;

#pragma warning disable ORLEANS0004 // The member without an id is the subject of a test.
[GenerateSerializer, Alias("test.Luggage")]
#pragma warning restore ORLEANS0004
public sealed record Luggage
{
    [Id(0)]
    public string? Text { get; set; }

    /// <summary>It is stored, but Orleans' binary format lacks it.</summary>
    public string? WithoutId { get; set; }

    /// <summary>Only Orleans' binary format has it.</summary>
    [Id(1), Newtonsoft.Json.JsonIgnore]
    public string? NotStored { get; set; }
}

public interface ITravellingGrain : IGrainWithStringKey
{
    /// <summary>Changes the members of the state in memory. Null keeps a member.</summary>
    Task Change(string? text, string? withoutId = null, string? notStored = null);

    Task Save();

    /// <summary>The silo, and the members in memory.</summary>
    Task<(SiloAddress Silo, string Members)> Look();

    Task MigrateTo(SiloAddress silo);

    /// <summary>Changes the state, waits for <see cref="Travellers.Release"/>, and drops the change.</summary>
    Task ChangeInVain();

    Task Stay();

    Task StartTimer();

    IAsyncEnumerable<int> Count(CancellationToken cancellationToken = default);
}

/// <summary>The activations of a test's cluster.</summary>
public sealed class Travellers
{
    public ConcurrentDictionary<GrainId, IGrainContext> Active { get; } = [];

    public TaskCompletionSource Waiting { get; set; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource Release { get; set; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

public abstract class TravellingGrain(IPersistentState<Luggage> state, Travellers travellers) : Grain, ITravellingGrain
{
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        travellers.Active[this.GetGrainId()] = GrainContext;
        return Task.CompletedTask;
    }

    public Task Change(string? text, string? withoutId, string? notStored)
    {
        Luggage own = state.State;
        (own.Text, own.WithoutId, own.NotStored) = (text ?? own.Text, withoutId ?? own.WithoutId, notStored ?? own.NotStored);
        return Task.CompletedTask;
    }

    public Task Save() => state.WriteStateAsync();

    public Task<(SiloAddress Silo, string Members)> Look() =>
        Task.FromResult((GrainContext.Address.SiloAddress!, $"{state.State.Text}/{state.State.WithoutId}/{state.State.NotStored}"));

    public Task MigrateTo(SiloAddress silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        MigrateOnIdle();
        return Task.CompletedTask;
    }

    public async Task ChangeInVain()
    {
        state.State.Text = "in vain";
        travellers.Waiting.SetResult();
        await travellers.Release.Task;
        DeactivateOnIdle();
    }

    public Task Stay()
    {
        DelayDeactivation(TimeSpan.FromHours(1));
        return Task.CompletedTask;
    }

    public Task StartTimer()
    {
        _ = this.RegisterGrainTimer(static () => Task.CompletedTask, TimeSpan.FromHours(1), Timeout.InfiniteTimeSpan);
        return Task.CompletedTask;
    }

    public async IAsyncEnumerable<int> Count([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        yield return 1;
        travellers.Waiting.SetResult();
        await travellers.Release.Task.WaitAsync(cancellationToken);
        yield return 2;
    }
}

public sealed class TravellerGrain([PersistentState("state")] IPersistentState<Luggage> state, Travellers travellers)
    : TravellingGrain(state, travellers);

public sealed class DecoratedTravellerGrain([PersistentState("state", "decorated")] IPersistentState<Luggage> state, Travellers travellers)
    : TravellingGrain(state, travellers);

public sealed class MemoryTravellerGrain([PersistentState("state", "memory")] IPersistentState<Luggage> state, Travellers travellers)
    : TravellingGrain(state, travellers);

[KeepAlive]
public sealed class ResidentGrain([PersistentState("state")] IPersistentState<Luggage> state, Travellers travellers)
    : TravellingGrain(state, travellers);

public sealed class ParticipantGrain([PersistentState("state")] IPersistentState<Luggage> state, Travellers travellers)
    : TravellingGrain(state, travellers), IGrainMigrationParticipant
{
    public void OnDehydrate(IDehydrationContext dehydrationContext) => dehydrationContext.TryAddValue("own", 1);

    public void OnRehydrate(IRehydrationContext rehydrationContext) => rehydrationContext.TryGetValue("own", out int _);
}

/// <summary>A state without <c>[GenerateSerializer]</c>.</summary>
public sealed class PlainLuggage
{
    public int Count { get; set; }
}

public interface IPlainTravellerGrain : IGrainWithStringKey
{
    /// <summary>Counts the call in memory, and may then migrate.</summary>
    Task<(SiloAddress Silo, int Count)> Count(SiloAddress? next, bool saves);
}

public sealed class PlainTravellerGrain : Grain<PlainLuggage>, IPlainTravellerGrain
{
    public async Task<(SiloAddress Silo, int Count)> Count(SiloAddress? next, bool saves)
    {
        State.Count++;
        if (saves) await WriteStateAsync();
        if (next is not null)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, next);
            MigrateOnIdle();
        }

        return (ServiceProvider.GetRequiredService<ILocalSiloDetails>().SiloAddress, State.Count);
    }
}

#pragma warning disable ORLEANS0004 // The field without an id is the subject of a test.
[GenerateSerializer, Alias("test.HiddenLuggage")]
#pragma warning restore ORLEANS0004
public sealed class HiddenLuggage
{
    [Id(0)]
    public int Shown { get; set; }

    [System.Text.Json.Serialization.JsonInclude]
    internal int Hidden;
}

[Orleans.CodeGeneration.Version(2)]
public interface ITwinGrain : IGrainWithStringKey
{
    Task FillAndMigrateTo(SiloAddress silo);

    Task<(SiloAddress Silo, string Members)> Look();
}

public sealed class TwinGrain(
    [PersistentState("state", "decorated")] IPersistentState<Luggage> first,
    [PersistentState("state", "decorated-own")] IPersistentState<Luggage> second,
    [PersistentState("hidden", "decorated-own")] IPersistentState<HiddenLuggage> third) : Grain, ITwinGrain
{
    public async Task FillAndMigrateTo(SiloAddress silo)
    {
        (first.State.Text, second.State.Text, third.State.Hidden) = ("first", "second", 7);
        await third.WriteStateAsync();
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        MigrateOnIdle();
    }

    public Task<(SiloAddress Silo, string Members)> Look() =>
        Task.FromResult((GrainContext.Address.SiloAddress!, $"{first.State.Text} {second.State.Text} {third.State.Hidden}"));
}

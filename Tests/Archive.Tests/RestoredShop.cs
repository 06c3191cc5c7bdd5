using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>One silo with an archive, streams, a unique index, and mirrored writes to an old provider.</summary>
public sealed class RestoredShop : IAsyncLifetime, IGrainStorage
{
    internal static readonly GrainIndex<Note, string> ByMail = new("mail", "user", "state", static note => [note.Text]) { IsUnique = true };
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public RestoredShop() => App = new(1, _folder.Path, "shop")
    {
        Extend = silo => silo.ConfigureServices(services => services.AddKeyedSingleton<IGrainStorage>("old", this))
            .AddQuorleansGrainStorageAsDefault(static options => options.MigrateFrom("old", mirrorWrites: true))
            .AddQuorleansIndex(ByMail).AddQuorleansStreams("shop"),
    };

    internal ArchivedApplication App { get; }

    /// <summary>The texts in the old provider, by the grains' names.</summary>
    internal ConcurrentDictionary<string, string?> Old { get; } = [];

    public async ValueTask InitializeAsync()
    {
        await App.StartAsync();
        await App.Silos.ServicesOf(0).GetRequiredService<GrainStates>().WaitForIndexAsync(ByMail);
        await App.AwaitPointAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await App.DisposeAsync();
        _folder.Dispose();
    }

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        grainState.RecordExists = Old.TryGetValue(grainId.ToString(), out string? text);
        grainState.State = Activator.CreateInstance<T>();
        if (grainState.State is Note note) note.Text = text;
        return Task.CompletedTask;
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        Task.FromResult(Old[grainId.ToString()] = (grainState.State as Note)?.Text);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        Task.FromResult(Old.TryRemove(grainId.ToString(), out _));

    internal ITextGrain Grain(string name) =>
        App.Silos.ServicesOf(0).GetRequiredService<IGrainFactory>().GetGrain<ITextGrain>(GrainId.Parse(name));
}

public interface ITextGrain : IGrainWithStringKey
{
    Task WriteAsync(string? text);

    Task<string?> ReadAsync();

    Task<string> GetActivationAsync();

    Task SubscribeAsync(bool isOn);
}

public abstract class TextGrain : Grain<Note>, ITextGrain
{
    public Task WriteAsync(string? text) => (State.Text = text) is null ? ClearStateAsync() : WriteStateAsync();

    public Task<string?> ReadAsync() => Task.FromResult(State.Text);

    public Task<string> GetActivationAsync() => Task.FromResult(GrainContext.ActivationId.ToString());

    public async Task SubscribeAsync(bool isOn)
    {
        IAsyncStream<string> news = this.GetStreamProvider("shop").GetStream<string>("news", "all");
        if (isOn) await news.SubscribeAsync(static (string _, StreamSequenceToken? _) => Task.CompletedTask);
        else await (await news.GetAllSubscriptionHandles()).Single().UnsubscribeAsync();
        await WriteAsync($"{isOn}");
    }
}

public sealed class UserGrain : TextGrain;

public sealed class CartGrain : TextGrain;

public sealed class MovedGrain : TextGrain;

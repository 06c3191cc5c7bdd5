using System.Collections.Concurrent;
using System.Runtime.Serialization;
using Orleans.Concurrency;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Providers.Tests.Outbox;

[GenerateSerializer]
public sealed class Purse
{
    [NonSerialized]
    private readonly List<int> _staged = [];

    [Id(0)] public List<int> Coins { get; set; } = [];

    [Id(1)] public string? Name { get; set; }

    [Id(2)] public string? Notes { get; set; }

    // These two make each serialization differ.
    [Id(3)] public long Stamp { get; set; }

    public long Age => DateTime.UtcNow.Ticks - Stamp;

    internal List<int> Staged => _staged;

    [OnSerializing]
    private void OnSerializing(StreamingContext context) => Stamp++;
}

public interface IMailGrain : IGrainWithStringKey
{
    Task Run(Guid script);

    [AlwaysInterleave]
    Task Interleave(Guid script);
}

/// <summary>Runs a test's code in a grain that has a state in each provider of <see cref="MailCluster"/>.</summary>
public sealed class MailGrain(
    [PersistentState("purse")] IPersistentState<Purse> purse,
    [PersistentState("second")] IPersistentState<Purse> second,
    [PersistentState("deleted", MailCluster.Deleting)] IPersistentState<Purse> deleted,
    [PersistentState("indexed", MailCluster.Indexed)] IPersistentState<Purse> indexed,
    [PersistentState("expiring", MailCluster.Expiring)] IPersistentState<Purse> expiring,
    [PersistentState("migrated", MailCluster.Migrating)] IPersistentState<Purse> migrated,
    [PersistentState("memory", MailCluster.Memory)] IPersistentState<Purse> memory,
    [PersistentState("plain")] IPersistentState<List<int>> plain) : Grain, IMailGrain, IStreamSubscriptionObserver
{
    public static ConcurrentDictionary<Guid, Func<MailGrain, Task>> Scripts { get; } = [];

    /// <summary>The handler of each grain's subscriptions, which change <see cref="Purse"/>.</summary>
    public static ConcurrentDictionary<string, Func<MailGrain, int, Task>> Handlers { get; } = [];

    public IPersistentState<Purse> Purse => purse;

    public IPersistentState<Purse> Second => second;

    public IPersistentState<Purse> Deleted => deleted;

    public IPersistentState<Purse> Indexed => indexed;

    public IPersistentState<Purse> Expiring => expiring;

    public IPersistentState<Purse> Migrated => migrated;

    public IPersistentState<Purse> Memory => memory;

    public IPersistentState<List<int>> Plain => plain;

    public Task Run(Guid script) => Scripts.TryRemove(script, out var run) ? run(this) : throw new KeyNotFoundException();

    public Task Interleave(Guid script) => Run(script);

    public IAsyncStream<T> Stream<T>(string key, string provider = MailCluster.Streams) =>
        this.GetStreamProvider(provider).GetStream<T>("mail", key);

    /// <summary>Adds a coin to a state, and the same number to its outbox.</summary>
    public void Add(IPersistentState<Purse> state, int coin, string provider = MailCluster.Streams)
    {
        state.State.Coins.Add(coin);
        state.AddToOutbox(Stream<int>(this.GetPrimaryKeyString(), provider), coin);
    }

    public Task SendAsync(IPersistentState<Purse> state, int coin, string provider = MailCluster.Streams)
    {
        Add(state, coin, provider);
        return state.WriteStateAsync();
    }

    public Task SubscribeAsync(string key) => Stream<int>(key).SubscribeWithInboxAsync(purse, HandleAsync);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<int>().ResumeWithInboxAsync(purse, HandleAsync);

    public Task DeactivateAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    private Task HandleAsync(int coin) => Handlers[this.GetPrimaryKeyString()](this, coin);
}

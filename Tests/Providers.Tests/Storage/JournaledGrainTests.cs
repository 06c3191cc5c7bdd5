using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Serialization.Serializers;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Storage.Json;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Orleans' event sourcing repeats a failed write at once and for ever, and logs nothing.</summary>
[Collection(nameof(SharedNode))]
public sealed class JournaledGrainTests(OneNode node) : ILogger
{
    private const int MaxStateBytes = 2000;
    private readonly FakeTimeProvider _time = new();
    private readonly ConcurrentQueue<string> _log = [];

    [Theory]
    [InlineData(true, 1, "with another value")]
    [InlineData(false, 1, "with another value")]
    [InlineData(true, MaxStateBytes, "the limit is")]
    public async Task RefusedWrite_OfAJournal_FailsAfterAPause_AndIsLoggedOnceAMinute(bool isLog, int length, string cause)
    {
        QuorleansGrainStorage storage = CreateStorage();
        GrainId grain = StorageCalls.NewGrain();
        Item item = new() { Name = length == 1 ? "\ud83d" : new string('a', length) };
        for (int seconds = 0; seconds <= 60; seconds++)
        {
            Task write = isLog
                ? storage.WriteStateAsync("chat", grain, new LogStateWithMetaDataAndETag<Item> { StateAndMetaData = { Log = [item] } })
                : storage.WriteStateAsync("chat", grain, new GrainStateWithMetaDataAndETag<Item>(item));
            Assert.False(write.IsCompleted);
            Assert.Equal(seconds < 60 ? 1 : 2, _log.Count);
            _time.Advance(TimeSpan.FromSeconds(1));
            await Assert.ThrowsAsync<QuorleansStorageException>(() => write);
        }

        Assert.All([grain.ToString(), cause], part => Assert.Contains(part, _log.First(), StringComparison.Ordinal));
    }

    [Fact]
    public async Task FailedRead_OfAJournal_IsLoggedOnceAMinute()
    {
        QuorleansGrainStorage storage = CreateStorage();
        GrainId grain = StorageCalls.NewGrain();
        await storage.WriteStateAsync("chat", grain, new GrainStateWithMetaDataAndETag<Item>(new Item()));

        foreach (int lines in (int[])[1, 1, 2])
        {
            Exception error = await Assert.ThrowsAsync<Newtonsoft.Json.JsonSerializationException>(
                () => storage.ReadStateAsync("chat", grain, new LogStateWithMetaDataAndETag<Item>()));
            Assert.Equal(lines, _log.Count);
            Assert.All([grain.ToString(), error.Message], part => Assert.Contains(part, _log.Last(), StringComparison.Ordinal));
            _time.Advance(TimeSpan.FromSeconds(30));
        }
    }

    [Fact]
    public async Task Journal_ThatIsAccepted_ComesBack()
    {
        (QuorleansGrainStorage storage, GrainId grain) = (CreateStorage(), StorageCalls.NewGrain());
        LogStateWithMetaDataAndETag<object> written = new() { StateAndMetaData = { Log = [new Item { Name = "hi" }] } }, read = new();
        written.StateAndMetaData.FlipBit("shop");
        await storage.WriteStateAsync("chat", grain, written);
        await storage.ReadStateAsync("chat", grain, read);
        Assert.Equal("hi", Assert.IsType<Item>(Assert.Single(read.StateAndMetaData.Log)).Name);
        Assert.True(read.StateAndMetaData.GetBit("shop"));
    }

    [Fact]
    public async Task RefusedWrite_OfAnotherGrain_FailsAtOnce_AndNamesTheRightAttribute()
    {
        GrainState<Item> state = new(new() { Name = "\ud83d" });
        Task write = CreateStorage().WriteStateAsync("item", StorageCalls.NewGrain(), state);
        Assert.True(write.IsFaulted);
        string message = (await Assert.ThrowsAsync<QuorleansStorageException>(() => write)).Message;
        Assert.Contains("[Newtonsoft.Json.JsonIgnore]", message, StringComparison.Ordinal);
        Assert.Empty(_log);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _log.Enqueue(formatter(state, exception));

    private QuorleansGrainStorage CreateStorage()
    {
        QuorleansGrainStorageOptions options = new() { GrainStorageSerializer = node.Services.GetRequiredService<StateJsonSerializer>() };
        KeyValueLimits limits = new();
        StateStore store = new(node.Clerk, limits, MaxStateBytes, _time);
        StateIndexes indexes = new(node.Clerk, limits, store, new StateScope("journals", ""), options, []);
        IActivatorProvider activators = node.Services.GetRequiredService<IActivatorProvider>();
        return new(store, indexes.Keys, indexes, options.GrainStorageSerializer, activators, deleteOnClear: false)
        {
            Refusals = new(_time, this),
        };
    }
}

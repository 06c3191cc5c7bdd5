using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Storage;
using Orleans.TestingHost;
using Quorleans.Hosting;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Moving;
using Quorleans.Providers.Tests.Guest;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Orleans' migration, and the moves of <c>UseQuorleansPlacement</c>. <c>RolloutTests</c> has them between builds.</summary>
[Slow]
public sealed class MovingStateTests(MovingStateTests.Application application) : IClassFixture<MovingStateTests.Application>
{
    private readonly Travellers _travellers = application.Reset();

    private IServiceProvider Services => application.Cluster.Silos[0].ServiceProvider;

    [Theory]
    [InlineData("traveller")]
    [InlineData("decoratedtraveller")]
    [InlineData("memorytraveller")]
    public async Task OwnMigration_KeepsUnsavedChanges_AlsoThoseThatAreNeverStored(string type)
    {
        ITravellingGrain grain = await CreateAsync(type);
        await grain.Change("unsaved", notStored: "cache");
        Assert.Equal("unsaved//cache", await MigrateAsync(grain));
        await grain.Save();
    }

    [Fact]
    public async Task OwnMigration_BehindDecorators_KeepsStatesOfOneNameApart_AndLosesNoFieldOfAnotherSerializer()
    {
        ITwinGrain grain = Services.GetRequiredService<IGrainFactory>().GetGrain<ITwinGrain>($"{Guid.NewGuid():N}");
        SiloAddress other = OtherThan((await grain.Look()).Silo);
        await grain.FillAndMigrateTo(other);
        Assert.Equal((other, "first second 7"), await grain.Look());
    }

    [Theory]
    [InlineData("traveller", "unsaved/kept/")]
    [InlineData("decoratedtraveller", "saved/kept/")]
    public async Task OwnMigration_KeepsAMemberWithoutAnId(string type, string expected)
    {
        ITravellingGrain grain = await CreateAsync(type);
        await grain.Change(null, withoutId: "kept");
        await grain.Save();
        await grain.Change("unsaved");
        Assert.Equal(expected, await MigrateAsync(grain));
    }

    [Theory]
    [InlineData("traveller", "unsaved//")]
    [InlineData("decoratedtraveller", "saved//")]
    public async Task OwnMigration_KeepsTheMemberOfANewerBuild(string type, string expected)
    {
        GrainId id = GrainId.Create(type, $"{Guid.NewGuid():N}");
        await StoreAsync(id, """{"$id":"0","Text":"saved","Newer":7}""");
        ITravellingGrain grain = Services.GetRequiredService<IGrainFactory>().GetGrain<ITravellingGrain>(id);
        await grain.Change("unsaved");
        Assert.Equal(expected, await MigrateAsync(grain));
        await grain.Save();
        Assert.Contains("\"Newer\":7", await ReadAsync(id), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task OwnMigration_KeepsAStateWithoutABinaryForm(bool isStored)
    {
        IPlainTravellerGrain grain = Services.GetRequiredService<IGrainFactory>().GetGrain<IPlainTravellerGrain>($"{Guid.NewGuid():N}");
        SiloAddress other = OtherThan((await grain.Count(null, isStored)).Silo);
        await grain.Count(other, saves: false);
        Assert.Equal((other, 3), await grain.Count(null, saves: true));
    }

    [Fact]
    public async Task Migration_ToAndFromASiloBefore011_ReadsTheStore()
    {
        ITravellingGrain grain = await CreateAsync("traveller");
        IPlainTravellerGrain plain = Services.GetRequiredService<IGrainFactory>().GetGrain<IPlainTravellerGrain>($"{Guid.NewGuid():N}");
        await plain.Count(null, saves: true);
        await grain.Change(null, withoutId: "kept");
        await grain.Save();
        await grain.Change("unsaved");
        InProcessSiloHandle earlier = await application.StartEarlierSiloAsync();

        await MigrateToNewSiloAsync(grain, earlier);
        Assert.Equal("saved/kept/", (await grain.Look()).Members);
        await grain.Change("unsaved");
        Assert.Equal("saved/kept/", await MigrateAsync(grain));

        // A Grain<T> also has a mark that says whether its state has arrived.
        int stored = 0;
        await Eventually.Holds("the grain is on the earlier silo", async () =>
        {
            await plain.Count(earlier.SiloAddress, saves: true);
            (SiloAddress silo, stored) = await plain.Count(null, saves: true);
            return silo.Equals(earlier.SiloAddress);
        });
        SiloAddress other = OtherThan(earlier.SiloAddress);
        await plain.Count(other, saves: false);
        Assert.Equal((other, stored + 1), await plain.Count(null, saves: true));
        await application.Cluster.StopSiloAsync(earlier);
    }

    [Fact]
    public async Task StoppingSilo_PassesNoDroppedChangeOn()
    {
        InProcessSiloHandle leaving = await application.Cluster.StartAdditionalSiloAsync();
        ITravellingGrain grain = await CreateAsync("traveller");
        await MigrateToNewSiloAsync(grain, leaving);
        IGrainContext activation = _travellers.Active[grain.GetGrainId()];
        Task declined = grain.ChangeInVain();
        await _travellers.Waiting.Task;

        // Orleans migrates the activation, because this call waits for it.
        Task<(SiloAddress Silo, string Members)> next = grain.Look();
        await Eventually.Holds("the call waits", () => activation.GetType().GetProperty("WaitingCount")!.GetValue(activation) is 1);
        Task stop = application.Cluster.StopSiloAsync(leaving);
        await Eventually.Holds("the activation ends", () => $"{activation}".Contains("State=Deactivating", StringComparison.Ordinal));
        _travellers.Release.SetResult();
        await Task.WhenAll(declined, stop);
        Assert.Equal("saved//", (await next).Members);
    }

    [Theory]
    [InlineData("traveller")]
    [InlineData("decoratedtraveller")]
    [InlineData("memorytraveller")]
    public async Task IdleGrain_Moves_AndReadsTheStore(string type)
    {
        ITravellingGrain grain = await CreateAsync(type);
        await grain.Change(null, notStored: "cache");
        SiloAddress home = OtherThan((await grain.Look()).Silo);
        await Eventually.Holds("the move begins", () => TryMoveAsync(grain));
        Assert.Equal((home, "saved//"), await grain.Look());
    }

    [Fact]
    public async Task Grain_WithinACall_Stays()
    {
        ITravellingGrain grain = await CreateAsync("traveller");
        await grain.Change("in vain");
        await grain.Save();
        Task call = grain.ChangeInVain();
        await _travellers.Waiting.Task;
        Assert.False(await TryMoveAsync(grain));
        _travellers.Release.SetResult();
        await call;
    }

    [Fact]
    public async Task Grain_WithUnsavedChanges_Stays_UntilItHasSavedThem()
    {
        ITravellingGrain grain = await CreateAsync("traveller");
        await grain.Change("later");
        Assert.False(await TryMoveAsync(grain));
        await grain.Save();
        await Eventually.Holds("the move begins", () => TryMoveAsync(grain));
        Assert.Equal("later//", (await grain.Look()).Members);
    }

    [Fact]
    public async Task Grain_BetweenTwoItemsOfAnEnumeration_Stays()
    {
        ITravellingGrain grain = await CreateAsync("traveller");
        await using IAsyncEnumerator<int> numbers = grain.Count().GetAsyncEnumerator();
        Assert.True(await numbers.MoveNextAsync());
        Assert.False(await TryMoveAsync(grain));
        _travellers.Release.SetResult();
        Assert.True(await numbers.MoveNextAsync());
    }

    [Theory]
    [InlineData("traveller", nameof(ITravellingGrain.Stay))]
    [InlineData("traveller", nameof(ITravellingGrain.StartTimer))]
    [InlineData("resident", "")]
    [InlineData("participant", "")]
    public async Task Grain_ThatNeedsItsActivation_Stays(string type, string call)
    {
        ITravellingGrain grain = await CreateAsync(type);
        if (call == nameof(grain.Stay)) await grain.Stay();
        if (call == nameof(grain.StartTimer)) await grain.StartTimer();
        Assert.False(await TryMoveAsync(grain));
    }

    [Theory]
    [InlineData("2", true)]
    [InlineData("3", false)]
    [InlineData("1", false)]
    [InlineData("0", false)]
    public void Grain_MovesOnlyBetweenEqualInterfaceVersions(string version, bool expected)
    {
        GrainManifest own = Services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest;
        GrainInterfaceType twin = Services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(typeof(ITwinGrain));
        GrainInterfaceProperties changed = new(own.Interfaces[twin].Properties.SetItem(WellKnownGrainInterfaceProperties.Version, version));
        GrainManifest other = new(own.Grains, own.Interfaces.SetItem(twin, changed));
        Assert.Equal(expected, GrainMover.MayMove(GrainType.Create("twin"), own, other));
        Assert.True(GrainMover.MayMove(GrainType.Create("traveller"), own, other));
    }

    // The other silos ignore the hint until they know the new silo's classes.
    private static Task<TimeSpan> MigrateToNewSiloAsync(ITravellingGrain grain, InProcessSiloHandle silo) =>
        Eventually.Holds("the grain is on the new silo", async () =>
        {
            await grain.MigrateTo(silo.SiloAddress);
            return (await grain.Look()).Silo.Equals(silo.SiloAddress);
        });

    private async Task<ITravellingGrain> CreateAsync(string type)
    {
        GrainId id = GrainId.Create(type, $"{Guid.NewGuid():N}");
        ITravellingGrain grain = Services.GetRequiredService<IGrainFactory>().GetGrain<ITravellingGrain>(id);
        await grain.Change("saved");
        await grain.Save();
        return grain;
    }

    /// <returns>The members on the other silo.</returns>
    private async Task<string> MigrateAsync(ITravellingGrain grain)
    {
        SiloAddress other = OtherThan((await grain.Look()).Silo);
        await grain.MigrateTo(other);
        (SiloAddress silo, string members) = await grain.Look();
        Assert.Equal(other, silo);
        return members;
    }

    private Task<bool> TryMoveAsync(ITravellingGrain grain)
    {
        IGrainContext activation = _travellers.Active[grain.GetGrainId()];
        SiloAddress home = OtherThan(activation.Address.SiloAddress!);
        TaskCompletionSource<Task<bool>> attempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
        activation.Scheduler.QueueAction(() => attempt.SetResult(GrainMove.TryAsync(activation, home, TimeProvider.System)));
        return attempt.Task.Unwrap();
    }

    private SiloAddress OtherThan(SiloAddress silo) =>
        application.Cluster.Silos.Take(2).Select(static one => one.SiloAddress).First(other => !other.Equals(silo));

    private async Task StoreAsync(GrainId id, string json)
    {
        StateIndexes states = Services.GetRequiredKeyedService<StateIndexes>("Default");
        await states.Store.WriteAsync(states.Keys.Of(id, "state"), new object(), null, Encoding.UTF8.GetBytes(json), default);
    }

    private async Task<string> ReadAsync(GrainId id)
    {
        StateIndexes states = Services.GetRequiredKeyedService<StateIndexes>("Default");
        return Encoding.UTF8.GetString((await states.Store.ReadAsync(states.Keys.Of(id, "state"), default)).Content!.Value.Span);
    }

    public sealed class Application : IAsyncLifetime
    {
        private readonly Travellers _travellers = new();
        private bool _startsEarlierSilo;

        public InProcessTestCluster Cluster { get; private set; } = null!;

        public Travellers Reset()
        {
            _travellers.Waiting = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _travellers.Release = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _travellers;
        }

        /// <summary>Adds a silo that leaves migrations to Orleans, as those before version 0.11 do.</summary>
        public async Task<InProcessSiloHandle> StartEarlierSiloAsync()
        {
            _startsEarlierSilo = true;
            InProcessSiloHandle silo = await Cluster.StartAdditionalSiloAsync();
            _startsEarlierSilo = false;
            return silo;
        }

        public async ValueTask InitializeAsync() => Cluster = await TestSilos.StartAsync(2, silo =>
        {
            silo.UseQuorleans().UseQuorleansStrictClasses().AddQuorleansStreams("shop").AddMemoryGrainStorage("memory");
            silo.Services.AddSingleton(_travellers).AddSingleton<PlacementStrategy, RandomPlacement>().AddKeyedSingleton<IGrainStorage>(
                "decorated", static (services, _) => new Decorator(services.GetRequiredService<IGrainStorage>()));
            silo.AddQuorleansGrainStorage(
                "own", static options => (options.KeyPrefix, options.GrainStorageSerializer) = ("own", new SystemTextSerializer()));
            silo.Services.AddKeyedSingleton<IGrainStorage>(
                "decorated-own", static (services, _) => new Decorator(services.GetRequiredKeyedService<IGrainStorage>("own")));
            if (_startsEarlierSilo) silo.Services.Remove(silo.Services.Single(IsProtection));
        });

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();

        private static bool IsProtection(ServiceDescriptor service) =>
            !service.IsKeyedService && service.ImplementationType?.DeclaringType == typeof(MovingState);
    }

    private sealed class SystemTextSerializer : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => BinaryData.FromObjectAsJson(input);

        public T? Deserialize<T>(BinaryData input) => input.ToObjectFromJson<T>();
    }

    private sealed class Decorator(IGrainStorage next) : IGrainStorage
    {
        public Task ReadStateAsync<T>(string name, GrainId grain, IGrainState<T> state) => next.ReadStateAsync(name, grain, state);

        public Task WriteStateAsync<T>(string name, GrainId grain, IGrainState<T> state) => next.WriteStateAsync(name, grain, state);

        public Task ClearStateAsync<T>(string name, GrainId grain, IGrainState<T> state) => next.ClearStateAsync(name, grain, state);
    }
}

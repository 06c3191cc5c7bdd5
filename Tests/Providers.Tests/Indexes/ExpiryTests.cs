using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Indexes.Application;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>States that are deleted when they were not written for a time.</summary>
[Collection(nameof(IndexedNode))]
[Slow]
public sealed class ExpiryTests(OneNode node)
{
    private readonly Application _application = new(node);

    private static QuorleansGrainStorageOptions AfterAnHour => new() { ExpireAfter = TimeSpan.FromHours(1) };

    [Theory]
    [InlineData(0)]
    [InlineData(4 * Silo.ValueBytes)]
    public async Task State_ThatIsNotWritten_GoesWithItsPartsAndEntries_AndItsGrainCanStillWrite(int bytes)
    {
        Silo silo = await StartAsync(AfterAnHour, ByMail, ByAge);
        GrainState<User> ann = await silo.PutAsync("ann", new() { Mail = "a@x", Notes = new('n', bytes) });
        await PassAsync(silo, 59);
        await silo.WriteAsync("ann", ann);
        await PassAsync(silo, 59);
        Assert.True((await silo.ReadAsync("ann")).RecordExists);

        await PassAsync(silo, 1);
        Assert.Empty(await _application.KeysAsync());
        Assert.Null(await silo.Indexes.FirstKeyAsync(IndexKeys.Of(silo.Listed(ByMail).Id) + "claim/", "$", default));

        await silo.WriteAsync("ann", ann);
        Assert.Equal((bytes, "ann"), ((await silo.ReadAsync("ann")).State!.Notes!.Length, await silo.FindAsync(ByMail, "a@x")));
    }

    [Theory]
    [InlineData(-2, false)]
    [InlineData(2, false)]
    [InlineData(-2, true)]
    [InlineData(2, true)]
    public async Task WrongClock_DeletesNoStateEarly_AndExpiryWaitsForAMajority(int hours, bool lacksMajority)
    {
        NodeClocks nodes = new(_application.Time);
        nodes.Set(TimeSpan.FromHours(hours), "n1");
        if (lacksMajority) nodes.Silent.Add("n3");
        using ClusterClock wrongClock = await nodes.OpenAsync("n1"), rightClock = await nodes.OpenAsync("n2");
        Silo wrong = await StartWithAsync(wrongClock), right = await StartWithAsync(rightClock);
        await wrong.PutAsync("ann", new());
        await right.PutAsync("bob", new());
        Assert.Equal(2, await CountAfterAsync(20));
        nodes.Silent.Clear();
        Assert.Equal(2, await CountAfterAsync(20));
        nodes.Silent.Add("n3");
        Assert.Equal(2, await CountAfterAsync(200));
        nodes.Silent.Clear();
        Assert.Equal(0, await CountAfterAsync(1));

        Task<Silo> StartWithAsync(ClusterClock clock)
        {
            _application.Clock = clock;
            return StartAsync(AfterAnHour);
        }

        async Task<int> CountAfterAsync(int minutes)
        {
            _application.Time.Advance(TimeSpan.FromMinutes(minutes));
            await Task.WhenAll(wrongClock.CompareAsync(default), rightClock.CompareAsync(default));
            await wrong.WorkAsync();
            await right.WorkAsync();
            return (await TypesAsync()).Count();
        }
    }

    [Fact]
    public async Task StaleActivation_AfterExpiry_CannotOverwriteANewerState()
    {
        Silo silo = await StartAsync(AfterAnHour);
        GrainState<User> stale = await silo.PutAsync("ann", new() { Age = 1 });
        await PassAsync(silo, 60);
        await silo.PutAsync("ann", new() { Age = 2 });
        await Assert.ThrowsAsync<InconsistentStateException>(() => silo.WriteAsync("ann", stale));
        Assert.Equal(2, (await silo.ReadAsync("ann")).State!.Age);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StaleActivation_CannotUndoAClear_WhoseRecordExpiresToo(bool deletes)
    {
        Silo silo = await StartAsync(new() { ExpireAfter = TimeSpan.FromHours(1), DeleteStateOnClear = deletes });
        GrainState<User> stale = await silo.PutAsync("ann", new()), active = await silo.ReadAsync("ann");
        await silo.ClearAsync("ann", active);
        Assert.Equal((deletes, active.ETag), (active.ETag is null, (await silo.ReadAsync("ann")).ETag));
        await Assert.ThrowsAsync<InconsistentStateException>(() => silo.WriteAsync("ann", stale));
        await silo.WriteAsync("ann", active);
        await silo.ClearAsync("ann", active);
        await PassAsync(silo, 60);
        Assert.Empty(await _application.KeysAsync());
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task StaleActivation_CannotUndoAClear_AfterExpiry(bool readsAgain, bool hasRule)
    {
        Silo silo = await StartAsync(new() { ExpireAfter = TimeSpan.FromHours(1), DeleteStateOnClear = true });
        Silo clearing = hasRule ? silo : _application.Start(new QuorleansGrainStorageOptions { DeleteStateOnClear = true });
        GrainState<User> stale = await silo.PutAsync("ann", new()), active = await clearing.ReadAsync("ann");
        await PassAsync(silo, 60);
        await clearing.ClearAsync("ann", readsAgain ? await clearing.ReadAsync("ann") : active);
        await Assert.ThrowsAsync<InconsistentStateException>(() => silo.WriteAsync("ann", stale));
        await PassAsync(silo, 60);
        Assert.Empty(await _application.KeysAsync());
    }

    [Fact]
    public async Task Lifetimes_OfGrainTypes_ReplaceThatOfTheProvider()
    {
        QuorleansGrainStorageOptions options = AfterAnHour;
        options.ExpireAfterByGrainType["short"] = TimeSpan.FromMinutes(5);
        options.ExpireAfterByGrainType["kept"] = Timeout.InfiniteTimeSpan;
        Silo silo = await StartAsync(options);
        foreach (string type in (string[])["short", "shorter", "kept"])
            await silo.Storage.WriteStateAsync("any", GrainId.Create(type, "k"), new GrainState<User>(new()));
        await PassAsync(silo, 5);
        Assert.Equal(["kept", "shorter"], await TypesAsync());
        await PassAsync(silo, 60);
        Assert.Equal(["kept"], await TypesAsync());
    }

    [Fact]
    public async Task SubscriptionsOfStreams_OutliveTheProvidersLifetime()
    {
        Silo silo = await StartAsync(AfterAnHour);
        foreach (string type in (string[])["pubsubrendezvous", "other"])
            await silo.Storage.WriteStateAsync("any", GrainId.Create(type, "k"), new GrainState<User>(new()));
        await PassAsync(silo, 61);
        Assert.Equal(["pubsubrendezvous"], await TypesAsync());
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("sessions", false)]
    public void Lifetime_ThatWouldCoverAnotherProvider_PreventsTheStart(string prefix, bool isRefused)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IClerk>(node.Clerk);
        builder.UseOrleans(silo => silo.UseLocalhostClustering().AddQuorleansGrainStorageAsDefault().AddQuorleansGrainStorage(
            "sessions", options => (options.ExpireAfter, options.KeyPrefix) = (TimeSpan.FromMinutes(20), prefix)));
        using IHost host = builder.Build();
        GrainStorageValidator validator = ActivatorUtilities.CreateInstance<GrainStorageValidator>(host.Services, "sessions");
        Exception? refusal = Record.Exception(validator.ValidateConfiguration);
        if (isRefused) Assert.Contains("same KeyPrefix as 'Default'", refusal?.Message, StringComparison.Ordinal);
        else Assert.Null(refusal);
    }

    [Theory]
    [InlineData("ExpireAfter=30 ExpireAfterByGrainType:account=0", "ExpireAfter=30", true)]
    [InlineData("ExpireAfter=30 MigrateFrom=old", "ExpireAfter=30", true)]
    [InlineData("ExpireAfterByGrainType:account=0", "ExpireAfterByGrainType:account=30", true)]
    [InlineData("ExpireAfterByGrainType:account=60", "ExpireAfterByGrainType:account=30", true)]
    [InlineData("ExpireAfterByGrainType:account=30 MigrateFrom=old", "ExpireAfterByGrainType:account=30", true)]
    [InlineData("ExpireAfterByGrainType:account=0 MigrateFrom=old", "ExpireAfterByGrainType:session=30", false)]
    [InlineData("ExpireAfter=30 ExpireAfterByGrainType:a=0", "ExpireAfter=30 ExpireAfterByGrainType:a=-00:00:00.001", false)]
    public void Rules_ThatContradictThoseOfAnotherProvider_PreventTheStart(string first, string second, bool isRefused)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IClerk>(node.Clerk);
        builder.UseOrleans(silo => silo.UseLocalhostClustering()
            .AddQuorleansGrainStorageAsDefault(Binding(first)).AddQuorleansGrainStorage("second", Binding(second)));
        using IHost host = builder.Build();
        GrainStorageValidator validator = ActivatorUtilities.CreateInstance<GrainStorageValidator>(host.Services, "second");
        Exception? refusal = Record.Exception(validator.ValidateConfiguration);
        if (isRefused) Assert.Contains("same KeyPrefix as 'Default'", refusal?.Message, StringComparison.Ordinal);
        else Assert.Null(refusal);

        static Action<QuorleansGrainStorageOptions> Binding(string settings) =>
            options => new ConfigurationBuilder().AddCommandLine(settings.Split(' ')).Build().Bind(options);
    }

    [Fact]
    public async Task States_FromBeforeTheRuleAndOfOtherWriters_Expire_AndOtherTypesDoNot()
    {
        Silo old = _application.Start();
        GrainState<User> ann = await old.PutAsync("ann", new());
        await old.Storage.WriteStateAsync("any", GrainId.Create("other", "k"), new GrainState<User>(new()));
        _application.Time.Advance(TimeSpan.FromDays(9));
        Silo silo = await StartAsync(new() { ExpireAfterByGrainType = { ["user"] = TimeSpan.FromHours(1) } });
        await PassAsync(silo, 30);
        await old.PutAsync("bob", new());
        Assert.Equal(["other", "user", "user"], await TypesAsync());
        await PassAsync(silo, 30);
        Assert.Equal(["other", "user"], await TypesAsync());
        await PassAsync(silo, 30);
        Assert.Equal(["other"], await TypesAsync());
        await old.WriteAsync("ann", ann);
    }

    [Fact]
    public async Task Write_DuringTheSweep_KeepsTheState()
    {
        ObservedClerk clerk = new(node.Clerk);
        Silo sweeper = new(_application, clerk, AfterAnHour), silo = await StartAsync(AfterAnHour);
        GrainState<User> ann = await silo.PutAsync("ann", new());
        string? etag = ann.ETag;
        clerk.Calling = async (method, key) =>
        {
            if (method == "txn" && key.Contains("/ann}")) await silo.WriteAsync("ann", ann);
            return Loss.None;
        };
        await PassAsync(sweeper, 60);
        Assert.NotEqual(etag, ann.ETag);
        Assert.Equal(ann.ETag, (await silo.ReadAsync("ann")).ETag);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task State_ThatIsRestoredDuringTheSweep_Stays(bool siloLearnsOfTheRestore)
    {
        ObservedClerk clerk = new(node.Clerk);
        Silo sweeper = new(_application, clerk, AfterAnHour), silo = await StartAsync(AfterAnHour);

        // The sweep looks for parts of a state that was large before. Meanwhile another task of its silo can read the catalog.
        await silo.PutAsync("ann", new() { Notes = new('n', 4 * Silo.ValueBytes) });
        await silo.PutAsync("ann", new() { Age = 7 });
        ScanItem record = Assert.Single(await SaveAsync(silo, "ann"));
        bool isRestoring = false;
        clerk.Calling = async (_, key) =>
        {
            if (!isRestoring && key == IndexKeys.Text(record.Key))
            {
                isRestoring = true;
                await BeginRestoreAsync(record);
            }

            if (siloLearnsOfTheRestore && key.EndsWith("/parts", StringComparison.Ordinal))
                await sweeper.Indexes.Catalogs.LoadAsync(default);
            return Loss.None;
        };
        await SweepAndEndRestoreAsync(sweeper);
        Assert.True(isRestoring);
        await PassAsync(silo, 1);
        Assert.Equal(7, (await silo.ReadAsync("ann")).State?.Age);
    }

    [Fact]
    public async Task Parts_ThatAreRestoredDuringTheSweep_BeforeTheirRecord_Stay()
    {
        ObservedClerk clerk = new(node.Clerk);
        Silo sweeper = new(_application, clerk, AfterAnHour), silo = await StartAsync(AfterAnHour);
        await silo.PutAsync("ann", new() { Notes = new('n', 4 * Silo.ValueBytes) });
        ScanItem[] saved = await SaveAsync(silo, "ann");
        bool isRestoring = false;
        clerk.Calling = async (_, key) =>
        {
            if (isRestoring || !key.EndsWith("/parts", StringComparison.Ordinal)) return Loss.None;
            isRestoring = true;
            await BeginRestoreAsync(saved[1..]);
            return Loss.None;
        };
        await SweepAndEndRestoreAsync(sweeper);
        Assert.True(isRestoring);
        await node.Clerk.PutAsync(saved[0].Key, saved[0].Value);
        Assert.Equal(4 * Silo.ValueBytes, (await silo.ReadAsync("ann")).State?.Notes?.Length);
    }

    [Fact]
    public async Task Parts_ThatACrashedSweepLeft_AreDeletedByTheNext()
    {
        ObservedClerk clerk = new(node.Clerk);
        Silo silo = await StartAsync(AfterAnHour);
        await silo.PutAsync("ann", new() { Notes = new('n', 4 * Silo.ValueBytes) });
        clerk.Calling = static (_, key) =>
            key.Contains("/parts") ? throw new InvalidOperationException("crash") : Task.FromResult(Loss.None);
        await Assert.ThrowsAsync<InvalidOperationException>(() => PassAsync(new Silo(_application, clerk, AfterAnHour), 60));
        Assert.False((await silo.ReadAsync("ann")).RecordExists);
        await PassAsync(silo, 1);
        Assert.Empty(await _application.KeysAsync());
    }

    [Fact]
    public async Task Record_ThatAMigrationNeeds_StaysAsACleared()
    {
        Silo silo = await StartAsync(new() { ExpireAfter = TimeSpan.FromHours(1), KeepsExpiredRecords = true });
        GrainState<User> ann = await silo.PutAsync("ann", new());
        await PassAsync(silo, 60);
        await PassAsync(silo, 600);
        Assert.True(await silo.ReadAsync("ann") is { RecordExists: false, ETag: not null });
        await silo.WriteAsync("ann", ann);
    }

    [Fact]
    public async Task Sweep_ThatCannotWriteItsLock_StillFreesSpace()
    {
        Silo silo = await StartAsync(AfterAnHour);
        await silo.PutAsync("ann", new());
        await PassAsync(new Silo(_application, new ObservedClerk(node.Clerk) { IsDiskFull = true }, AfterAnHour), 60);
        Assert.Empty(await _application.KeysAsync());
    }

    [Fact]
    public async Task Sweep_GoesOn_AfterStatesThatItCannotRemove()
    {
        // More states are refused than a sweep handles at once.
        Silo silo = await StartAsync(AfterAnHour);
        await Task.WhenAll(Enumerable.Range(0, 70).Select(i => silo.PutAsync($"refused{i}", new())));
        await silo.PutAsync("zoe", new());
        ObservedClerk clerk = new(node.Clerk)
        {
            Calling = static (method, key) => method == "txn" && key.Contains("/refused", StringComparison.Ordinal)
                ? throw new ClerkException(ClerkError.DiskFull, OperationOutcome.DidNotHappen, "No space.")
                : Task.FromResult(Loss.None),
        };

        await Assert.ThrowsAsync<ClerkException>(() => PassAsync(new Silo(_application, clerk, AfterAnHour), 60));
        Assert.False((await silo.ReadAsync("zoe")).RecordExists);
    }

    [Fact]
    public void Lifetimes_InTheConfiguration_AreRead()
    {
        QuorleansGrainStorageOptions options = new();
        new ConfigurationBuilder().AddCommandLine(["ExpireAfter=30.00:00:00", "ExpireAfterByGrainType:session=00:20:00"]).Build()
            .Bind(options);
        Assert.Equal((TimeSpan.FromDays(30), TimeSpan.FromMinutes(20)), (options.ExpireAfter, options.ExpireAfterByGrainType["session"]));
    }

    [Fact]
    public void Lifetime_OutOfRange_IsNamed()
    {
        Assert.Null(ExpiryRules.Problem(AfterAnHour));
        Assert.StartsWith("ExpireAfter = -", ExpiryRules.Problem(new() { ExpireAfter = TimeSpan.FromHours(-1) }));
        Assert.StartsWith(
            "ExpireAfterByGrainType[cart]", ExpiryRules.Problem(new() { ExpireAfterByGrainType = { ["cart"] = TimeSpan.FromTicks(30) } }));
    }

    private async Task<Silo> StartAsync(QuorleansGrainStorageOptions options, params GrainIndex[] indexes)
    {
        Silo silo = _application.Start(options, indexes);
        await silo.WorkAsync();
        return silo;
    }

    private Task PassAsync(Silo silo, int minutes)
    {
        _application.Time.Advance(TimeSpan.FromMinutes(minutes));
        return silo.WorkAsync();
    }

    /// <summary>Reads a state's record, followed by its parts.</summary>
    private async Task<ScanItem[]> SaveAsync(Silo silo, string key) =>
        await node.Clerk.ScanAllAsync(new ScanRequest { Prefix = silo.Indexes.Keys.Of(Id(key), State).Record }).ToArrayAsync();

    private async Task BeginRestoreAsync(params ScanItem[] items)
    {
        await CatalogStore.BeginRestoreAsync(node.Clerk, default);
        foreach (ScanItem item in items) await node.Clerk.PutAsync(item.Key, item.Value);
    }

    private async Task SweepAndEndRestoreAsync(Silo sweeper)
    {
        try
        {
            await PassAsync(sweeper, 60);
        }
        finally
        {
            await CatalogStore.EndRestoreAsync(node.Clerk, default);
        }
    }

    private async Task<IEnumerable<string>> TypesAsync() =>
        (await _application.KeysAsync("$grains/")).Select(static key => key.Split('/')[2]);
}

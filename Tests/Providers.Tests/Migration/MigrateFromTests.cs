using System.Diagnostics.CodeAnalysis;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Indexes;
using Quorleans.Providers.Tests.Storage;
using Silo = Quorleans.Providers.Tests.Indexes.Silo;

namespace Quorleans.Providers.Tests.Migration;

/// <summary>A provider with <c>MigrateFrom</c>, over an old one whose calls a test can delay and fail.</summary>
[Collection(nameof(IndexedNode))]
[Slow]
public sealed class MigrateFromTests(OneNode node) : IDisposable
{
    private readonly ScriptedStorage _old = new(node.Services.GetRequiredService<IGrainStorageSerializer>());
    private readonly GrainId _grain = StorageCalls.NewGrain();
    private readonly string _service = Guid.NewGuid().ToString("N");
    private readonly List<IHost> _hosts = [];

    [Fact]
    public async Task State_ThatOnlyTheOldProviderHas_IsCopiedOnce()
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old"));
        await _old.WriteAsync(_grain, "ann");
        Assert.True(await storage.ReadAsync(StorageCalls.NewGrain()) is { RecordExists: false, ETag: null, State.Owner: null });

        GrainState<Cart> read = await storage.ReadAsync(_grain);
        _old.Calling = Unreachable;

        Assert.Equal((true, "ann"), (read.RecordExists, read.State!.Owner));
        Assert.Equal(read.ETag, (await storage.ReadAsync(_grain)).ETag);
        await storage.WriteAsync(_grain, "bob", read.ETag);
        Assert.Equal("bob", (await Start(static _ => { }).ReadAsync(_grain)).State!.Owner);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    public async Task ClearedState_DoesNotComeBack(bool deletes, bool clearerMigrates)
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old"));
        IGrainStorage clearer =
            Start(options => (options.DeleteStateOnClear, options.MigrateFrom) = (deletes, clearerMigrates ? "old" : null));
        await _old.WriteAsync(_grain, "ann");
        GrainState<Cart> held = await storage.ReadAsync(_grain);

        await clearer.ClearStateAsync(StorageCalls.Name, _grain, held);

        Assert.Equal(clearerMigrates, held.ETag is not null);
        Assert.True(await storage.ReadAsync(_grain) is { RecordExists: false, State.Owner: null });
        await storage.WriteAsync(_grain, "bob", held.ETag);
    }

    [Theory]
    [InlineData("bob")]
    [InlineData(null)]
    public async Task SlowCopy_GetsTheChangeOfAFasterActivation(string? owner)
    {
        IGrainStorage storage = Start(static options => (options.MigrateFrom, options.DeleteStateOnClear) = ("old", true));
        await _old.WriteAsync(_grain, "ann");
        GrainState<Cart> fast = new();
        _old.Once("read", async () =>
        {
            fast = await storage.ReadAsync(_grain);
            if (owner is null) await storage.ClearStateAsync(StorageCalls.Name, _grain, fast);
            else fast = await storage.WriteAsync(_grain, owner, fast.ETag);
        });

        GrainState<Cart> slow = await storage.ReadAsync(_grain);

        Assert.Equal((owner, fast.ETag, fast.RecordExists), (slow.State!.Owner, slow.ETag, slow.RecordExists));
    }

    [Fact]
    public async Task String_IsCopiedAndCleared_AndItsClearIsCopiedBack()
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old"));
        await _old.WriteStateAsync(StorageCalls.Name, _grain, new GrainState<string>("tea"));
        GrainState<string> state = new();

        await storage.ReadStateAsync(StorageCalls.Name, _grain, state);
        Assert.Equal("tea", state.State);
        await storage.ClearStateAsync(StorageCalls.Name, _grain, state);

        Assert.Equal("", state.State);
        Assert.Equal(1, await QuorleansMigration.CopyStatesBackAsync<string>(_hosts[0].Services, "cart", StorageCalls.Name));
        Assert.False((await _old.ReadAsync(_grain)).RecordExists);
    }

    [Fact]
    public async Task UnreachableOldProvider_FailsTheRead_AndLeavesTheState()
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old"));
        await _old.WriteAsync(_grain, "ann");
        _old.Calling = Unreachable;
        GrainState<Cart> held = StorageCalls.NewState("before");

        var failure = await Assert.ThrowsAsync<QuorleansStorageException>(() => storage.ReadStateAsync(StorageCalls.Name, _grain, held));

        Assert.Contains("The old provider 'old' could not read", failure.Message, StringComparison.Ordinal);
        Assert.Equal("before", held.State!.Owner);
        _old.Calling = null;
        Assert.Equal("ann", (await storage.ReadAsync(_grain)).State!.Owner);
    }

    [Fact]
    public async Task Mirror_FromTheConfiguration_SendsWritesAndClears_ButNoRefusedOne()
    {
        IGrainStorage storage = Start(null, """{ "ProviderType": "Quorleans", "MigrateFrom": "old", "MirrorWrites": true }""");

        GrainState<Cart> held = await storage.WriteAsync(_grain, "ann");
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteAsync(_grain, "bob"));
        Assert.Equal("ann", (await _old.ReadAsync(_grain)).State!.Owner);
        _old.Calling = call => call == "read" ? Task.CompletedTask : Unreachable(call);
        Assert.Equal(held.ETag, (await storage.ReadAsync(_grain)).ETag);
        _old.Calling = null;

        await storage.ClearStateAsync(StorageCalls.Name, _grain, held);
        Assert.False((await _old.ReadAsync(_grain)).RecordExists);
    }

    [Fact]
    public async Task Mirror_ThatFails_FailsTheWrite_AndEveryReadUntilItIsRepaired()
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old", mirrorWrites: true));
        GrainState<Cart> held = await storage.WriteAsync(_grain, "ann");
        _old.Calling = call => call == "read" ? Task.CompletedTask : Unreachable(call);
        held.State!.Owner = "bob";

        var failure = await Assert.ThrowsAsync<QuorleansStorageException>(() => storage.WriteStateAsync(StorageCalls.Name, _grain, held));
        await Assert.ThrowsAsync<QuorleansStorageException>(() => storage.ReadAsync(_grain));
        _old.Calling = null;

        Assert.Equal(OperationOutcome.Unknown, failure.Outcome);
        Assert.StartsWith("Quorleans has the change", failure.Message, StringComparison.Ordinal);
        Assert.Equal("bob", (await storage.ReadAsync(_grain)).State!.Owner);
        Assert.Equal("bob", (await _old.ReadAsync(_grain)).State!.Owner);
        await storage.WriteStateAsync(StorageCalls.Name, _grain, held);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Mirror_ThatArrivesLate_LeavesTheNewerState(bool hasETags)
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old", mirrorWrites: true));
        _old.HasETags = hasETags;
        _old.Once("write", async () => await storage.WriteAsync(_grain, "bob", (await storage.ReadAsync(_grain)).ETag));

        await storage.WriteAsync(_grain, "ann");

        Assert.Equal("bob", (await _old.ReadAsync(_grain)).State!.Owner);
    }

    [Fact]
    public async Task CopyBack_SendsOnlyDifferences_AndRefusesAnUnknownName()
    {
        IGrainStorage storage = Start(static options => options.MigrateFrom("old"));
        GrainId cleared = StorageCalls.NewGrain(), same = StorageCalls.NewGrain();
        await _old.WriteAsync(cleared, "ann");
        await _old.WriteAsync(same, "bob");
        await storage.ReadAsync(same);
        await storage.ClearStateAsync(StorageCalls.Name, cleared, await storage.ReadAsync(cleared));
        await storage.WriteAsync(_grain, "eve");

        Assert.Equal((2, 0), (await CopyAsync("cart"), await CopyAsync("cart")));

        Assert.Equal((false, "eve"), ((await _old.ReadAsync(cleared)).RecordExists, (await _old.ReadAsync(_grain)).State!.Owner));
        await Assert.ThrowsAsync<ArgumentException>(() => CopyAsync("CartGrain"));

        Task<long> CopyAsync(string type) => QuorleansMigration.CopyStatesBackAsync<Cart>(_hosts[0].Services, type, StorageCalls.Name);
    }

    [Fact]
    public async Task Copy_IsIndexed_AndDoesNotComeBackAfterItsExpiry()
    {
        Application application = new(node);
        QuorleansGrainStorageOptions expiring = new() { MigrateFrom = "old", ExpireAfter = TimeSpan.FromHours(1) };
        Silo silo = application.Start(expiring, Application.ByMail);
        await silo.WorkAsync();
        Start(static _ => { });
        OldProvider old = new("old", _hosts[0].Services, node.Services.GetRequiredService<StateJsonSerializer>(), NullLogger.Instance);
        MigratingGrainStorage storage = new((QuorleansGrainStorage)silo.Storage, silo.Indexes, old, mirrors: false, NullLogger.Instance);
        foreach (string key in (string[])["ann", "twin"])
            await _old.WriteStateAsync(Application.State, Application.Id(key), new GrainState<User>(new() { Mail = "a@b" }));

        await ReadAsync("ann");
        GrainState<User> twin = await ReadAsync("twin");

        // The second owner of a unique value is not copied, but its grain can start and correct it.
        Assert.Equal(("ann", "a@b"), (await silo.FindAsync(Application.ByMail, "a@b"), twin.State!.Mail));
        await Assert.ThrowsAsync<UniqueIndexException>(() => storage.WriteStateAsync(Application.State, Application.Id("twin"), twin));
        twin.State.Mail = "c@d";
        await storage.WriteStateAsync(Application.State, Application.Id("twin"), twin);

        application.Time.Advance(TimeSpan.FromHours(2));
        await silo.WorkAsync();
        Assert.True(await ReadAsync("ann") is { RecordExists: false, ETag: not null, State.Mail: null });

        async Task<GrainState<User>> ReadAsync(string key)
        {
            GrainState<User> state = new();
            await storage.ReadStateAsync(Application.State, Application.Id(key), state);
            return state;
        }
    }

    [Theory]
    [InlineData("Old", "no grain storage of this name")]
    [InlineData("Default", "leads back to 'Default'")]
    [InlineData("circle", "leads back to 'Default'")]
    [InlineData("twin", "in the same records")]
    [InlineData(null, "MirrorWrites without MigrateFrom")]
    public void Validator_NamesAWrongOldProvider(string? old, string message)
    {
        Start(options => (options.MigrateFrom, options.MirrorWrites) = (old, true));
        GrainStorageValidator validator = ActivatorUtilities.CreateInstance<GrainStorageValidator>(_hosts[0].Services, "Default");

        Assert.Contains(
            message, Assert.Throws<OrleansConfigurationException>(validator.ValidateConfiguration).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void DefaultSerializer_ReadsBothOfOrleansFormats()
    {
        StateJsonSerializer ours = node.Services.GetRequiredService<StateJsonSerializer>();
        IGrainStorageSerializer[] theirs =
        [
            node.Services.GetRequiredService<IGrainStorageSerializer>(),
            ActivatorUtilities.CreateInstance<OrleansGrainStorageSerializer>(node.Services),
        ];
        Check(new Cart { Owner = "ann", Items = 3 });
        Check(new Cart());
        Check<object>(new Ticket("7a"));
        Check<Cart?>(null);
        Check(new Dictionary<string, int> { ["a"] = 1 });
        Check(new List<string> { "à" });
        Check((byte[])[1, 2]);
        Check(new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc));
        Check(Guid.NewGuid());
        foreach (string text in (string[])["", "{}", "à"]) Check(text);
        foreach (long number in (long[])[0, 8, 85, -1, int.MaxValue, long.MinValue]) Check(number);
        foreach (double number in (double[])[0, 0.5, double.NaN]) Check(number);
        Check(true);

        void Check<T>(T state) => Assert.All(theirs, serializer => Assert.Equal(state, ours.Deserialize<T>(serializer.Serialize(state))));
    }

    public void Dispose() => _hosts.ForEach(static host => host.Dispose());

    private static Task Unreachable(string call) => throw new IOException($"no connection for the {call}");

    // The providers of a silo that is not started, on the store of the shared node.
    private IGrainStorage Start(Action<QuorleansGrainStorageOptions>? configure, string? section = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        string settings = section is null ? "{}" : $$"""{ "Orleans": { "GrainStorage": { "Default": {{section}} } } }""";
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(settings)));
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(serviceId: _service).AddQuorleansGrainStorage("twin");
            silo.AddQuorleansGrainStorage("circle", static options => options.MigrateFrom("Default"));
            silo.Services.AddSingleton(node.Services.GetRequiredService<IClerk>()).AddKeyedSingleton<IGrainStorage>("old", _old);
            if (configure is not null) silo.AddQuorleansGrainStorageAsDefault(configure);
        });
        _hosts.Add(builder.Build());
        return _hosts[^1].Services.GetRequiredService<IGrainStorage>();
    }

    private sealed class ScriptedStorage(IGrainStorageSerializer serializer) : IGrainStorage
    {
        private readonly Dictionary<(string, GrainId), (string ETag, BinaryData? Content)> _records = [];

        public Func<string, Task>? Calling { get; set; }

        public bool HasETags { get; set; } = true;

        public void Once(string call, Func<Task> before) => Calling = name =>
        {
            if (name != call) return Task.CompletedTask;
            Calling = null;
            return before();
        };

        public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            await (Calling?.Invoke("read") ?? Task.CompletedTask);
            lock (_records)
            {
                (string? etag, BinaryData? content) = _records.GetValueOrDefault((stateName, grainId));
                grainState.State = content is null ? Activator.CreateInstance<T>() : serializer.Deserialize<T>(content);
                (grainState.ETag, grainState.RecordExists) = (etag, content is not null);
            }
        }

        [SuppressMessage("Performance", "CA1859", Justification = "The interface gives the signature.")]
        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            ChangeAsync((stateName, grainId), grainState, serializer.Serialize(grainState.State));

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            ChangeAsync((stateName, grainId), grainState, null);

        private async Task ChangeAsync<T>((string, GrainId) key, IGrainState<T> state, BinaryData? content)
        {
            await (Calling?.Invoke("write") ?? Task.CompletedTask);
            lock (_records)
            {
                if (HasETags && _records.GetValueOrDefault(key).ETag != state.ETag) throw new InconsistentStateException("another ETag");
                _records[key] = (state.ETag = Guid.NewGuid().ToString(), content);
            }
        }
    }
}

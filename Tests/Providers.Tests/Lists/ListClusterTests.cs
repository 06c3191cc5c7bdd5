using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Lists;

[GenerateSerializer]
public sealed record Invoice(string Tenant, int Day);

[Alias("test.IInvoiceGrain")]
public interface IInvoiceGrain : IGrainWithIntegerKey
{
    [Alias("Set")]
    Task Set(Invoice? invoice);

    [Alias("ListFirstDays")]
    Task<GrainPage<StoredState<Invoice>>> ListFirstDays(string tenant);

    [Alias("Find")]
    Task<GrainPage<GrainId>> Find(string tenant, int day);
}

public sealed class InvoiceGrain(GrainStates states) : Grain<Invoice>, IInvoiceGrain
{
    internal static readonly GrainIndex<Invoice, (string, int)> Oldest =
        new("oldest", "invoice", "state", static invoice => [(invoice.Tenant, invoice.Day)]);

    internal static readonly GrainIndex<Invoice, (string, int)> Newest =
        new("newest", "invoice", "state", static invoice => [(invoice.Tenant, invoice.Day)]) { IsDescending = true };

    public Task Set(Invoice? invoice)
    {
        if (invoice is null) return ClearStateAsync();
        State = invoice;
        return WriteStateAsync();
    }

    public Task<GrainPage<StoredState<Invoice>>> ListFirstDays(string tenant) =>
        states.QueryAsync(Oldest.Query().With(tenant), new() { Where = static invoice => invoice.Day < 2, MaxRejected = 1 });

    public Task<GrainPage<GrainId>> Find(string tenant, int day) => states.FindAsync(Newest, (tenant, day));
}

/// <summary>Three silos with a secret, and a client. The third silo runs older code, so its writes are pending.</summary>
public sealed class InvoiceSilos : IAsyncLifetime
{
    private IHost? _client;

    internal ApplicationSilos Silos { get; } = new(3);

    internal IServiceProvider Client => _client!.Services;

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => Silos.StartAsync(i, options => options.Secret = Silos.Secret, silo =>
        {
            LongTimeouts.ForSilo(silo);
            if (i < 2) silo.AddQuorleansIndex(InvoiceGrain.Oldest).AddQuorleansIndex(InvoiceGrain.Newest);
        })));
        _client = await Silos.StartClientAsync(options => options.Secret = Silos.Secret, static client => client
            .AddQuorleansGrainStates().AddQuorleansGrainStates("other", static options => options.KeyPrefix = "elsewhere")
            .Configure<Orleans.Configuration.ClientMessagingOptions>(static options => options.ResponseTimeout = Eventually.Timeout));
        GrainStates states = Client.GetRequiredService<GrainStates>();
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        await states.WaitForIndexAsync(InvoiceGrain.Oldest, null, timeout.Token);
        await states.WaitForIndexAsync(InvoiceGrain.Newest, null, timeout.Token);
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is not null) await _client.StopAsync();
        _client?.Dispose();
        await Silos.DisposeAsync();
    }
}

[Slow]
public sealed class ListClusterTests(InvoiceSilos cluster) : IClassFixture<InvoiceSilos>
{
    private const int Invoices = 40, Changing = 12, Days = 10, Writers = 2;
    private readonly IGrainFactory _grains = cluster.Client.GetRequiredService<IGrainFactory>();
    private readonly GrainStates _states = cluster.Client.GetRequiredService<GrainStates>();

    [Fact]
    public async Task Client_QueriesWithoutActivations_AndGetsPagesFromGrains()
    {
        IGrainStorage storage = cluster.Silos.ServicesOf(0).GetRequiredService<IGrainStorage>();
        GrainId[] ids = [.. Enumerable.Range(1_000, 4).Select(key => Grain(key).GetGrainId())];
        foreach ((int day, GrainId id) in ids.Index()) await storage.WriteStateAsync("state", id, new GrainState<Invoice>(new("c", day)));

        GrainQuery<Invoice> query = InvoiceGrain.Oldest.Query().With("c");
        IReadOnlyList<StoredState<Invoice>> all = (await _states.QueryAsync(query)).Items;
        Assert.Equal([1_000, 1_001, 1_002, 1_003], all.Select(static stored => stored.GrainId.GetIntegerKey()));
        Assert.Equal(4, await _states.CountAsync(query));
        Assert.Equal(all[0], await _states.ReadAsync<Invoice>(ids[0], "state"));
        Assert.Empty(ids.Intersect(await _grains.GetGrain<IManagementGrain>(0).GetActiveGrains(_states.TypeOf<InvoiceGrain>())));

        GrainPage<StoredState<Invoice>> passed = await Grain(-1).ListFirstDays("c");
        Assert.Equal(all.Take(2), passed.Items);
        Assert.True(passed.IsPartial);
        Assert.Equal(all.Skip(3), (await _states.QueryAsync(query, new() { Continuation = passed.Continuation })).Items);
        Assert.Equal([ids[2]], (await Grain(-1).Find("c", 2)).Items);
        Assert.Empty((await Grain(-1).Find("c", 9)).Items);
    }

    [Fact]
    public async Task Client_WithAnotherPrefixOrACallForSilos_IsToldWhy()
    {
        GrainStates other = cluster.Client.GetRequiredKeyedService<GrainStates>("other");
        var error = await Assert.ThrowsAsync<IndexNotReadyException>(() => other.QueryAsync(InvoiceGrain.Oldest.Query()));
        Assert.Contains("KeyPrefix 'elsewhere'", error.Message);
        Assert.Contains("in a silo", (await Assert.ThrowsAsync<InvalidOperationException>(() => _states.RewriteAsync())).Message);
    }

    [Fact]
    public async Task GeneratedLists_DuringWritesAndShardMoves_HaveEachUnchangedStateOnce()
    {
        IShardController controller = cluster.Silos.ServicesOf(0).GetRequiredService<IShardController>();
        await controller.JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])]);
        await Eventually.Holds(
            "the second group has a shard", async () => (await controller.GetMapAsync()).Shards.Any(static shard => shard.Owner == 2),
            Expected.NoResponse);
        foreach (int seed in ListRounds.Seeds())
        {
            Random random = new(seed);
            Invoice[] invoices = [.. Enumerable.Range(0, Invoices).Select(_ => NewInvoice(random))];
            await Task.WhenAll(invoices.Select((invoice, key) => Grain(key).Set(invoice)));
            await controller.MoveAsync(new ShardId(random.Next(ShardFunction.Default.ShardCount)), random.Next(1, 3));
            Task writes = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => ChangeAsync(new Random(random.Next()))));
            do
            {
                await CheckWalkAsync(InvoiceGrain.Oldest, invoices, random);
                await CheckWalkAsync(InvoiceGrain.Newest, invoices, random);
            }
            while (!writes.IsCompleted);
            await writes;
        }
    }

    private static Invoice NewInvoice(Random random) => new(random.Pick(["a", "a", "b"]), random.Next(Days));

    private IInvoiceGrain Grain(long key) => _grains.GetGrain<IInvoiceGrain>(key);

    private async Task ChangeAsync(Random random)
    {
        for (int i = 0; i < 50; i++) await Grain(random.Next(Changing)).Set(random.Next(5) == 0 ? null : NewInvoice(random));
    }

    private async Task CheckWalkAsync(GrainIndex<Invoice, (string, int)> index, Invoice[] invoices, Random random)
    {
        GrainStates states = random.Pick([_states, cluster.Silos.ServicesOf(random.Next(3)).GetRequiredService<GrainStates>()]);
        int firstDay = random.Next(3);
        GrainQuery<Invoice> query = index.Query().With("a").WithRange(new() { From = firstDay });
        List<StoredState<Invoice>> found =
            await states.WalkAsync(query, new() { Limit = random.Next(1, 12), MaxRejected = random.Pick([1, 1_000]) });

        Assert.All(found, stored => Assert.True(Matches(stored.State)));
        int[] days = [.. found.Select(static stored => stored.State.Day)];
        Assert.Equal(index.IsDescending ? days.OrderDescending() : days.Order(), days);
        Assert.Equal(
            Enumerable.Range(Changing, Invoices - Changing).Where(key => Matches(invoices[key])),
            found.Select(static stored => (int)stored.GrainId.GetIntegerKey()).Where(static key => key >= Changing).Order());

        bool Matches(Invoice invoice) => invoice.Tenant == "a" && invoice.Day >= firstDay;
    }
}

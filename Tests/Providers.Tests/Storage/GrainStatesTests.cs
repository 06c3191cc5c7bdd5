using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Lists of grains and states in C#, and providers that share records.</summary>
[Collection(nameof(SharedNode))]
public sealed class GrainStatesTests(OneNode cluster)
{
    private readonly GrainType _type = GrainType.Create($"listed/{Guid.NewGuid():N}");

    private GrainStates States => cluster.Services.GetRequiredService<GrainStates>();

    private IGrainStorage Storage => cluster.Services.Storage(ProviderCluster.Keeping);

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(100)]
    public async Task Pages_HaveEachGrainOnce_WhateverItsKeyAndSize(int limit)
    {
        IdSpan[] keys =
        [
            IdSpan.Create("ann"), IdSpan.Create("ann/{x} %#ü"), IdSpan.Create(new string('k', 3000)), new([0xFF, 0]),
            IdSpan.Create("large"),
            GrainIdKeyExtensions.CreateGuidKey(Guid.NewGuid(), "x"), GrainIdKeyExtensions.CreateIntegerKey(-42),
        ];
        Dictionary<GrainId, string> owners = keys.Select((key, i) => (Grain(key), i == 4 ? new string('o', 2_500_000) : $"owner {i}"))
            .ToDictionary();
        foreach ((GrainId grain, string owner) in owners) await Storage.WriteAsync(grain, owner);
        GrainId cleared = Grain(IdSpan.Create("cleared")), other = Grain(IdSpan.Create("other"));
        await Storage.ClearStateAsync(StorageCalls.Name, cleared, await Storage.WriteAsync(cleared, "nobody"));
        foreach (GrainId grain in (GrainId[])[other, Grain(keys[0])])
            await Storage.WriteStateAsync("second", grain, StorageCalls.NewState("x"));
        await Storage.WriteAsync(GrainId.Create($"{_type}2", new string('k', 3000)), "another type");
        await cluster.Services.Storage(ProviderCluster.Deleting).WriteAsync(Grain(IdSpan.Create("elsewhere")), "another prefix");

        List<StoredState<Cart>> states = await ReadAllAsync(token => States.ListAsync<Cart>(_type, StorageCalls.Name, limit, token));
        List<GrainId> grains = await ReadAllAsync(token => States.ListGrainsAsync(_type, limit, token));

        Assert.Equal(owners, states.ToDictionary(static state => state.GrainId, static state => state.State.Owner!));
        Assert.Equal(owners.Keys.Append(other).Order(), grains.Order());
        Assert.Equal(states, await States.ListAllAsync<Cart>(_type, StorageCalls.Name).ToListAsync());
        foreach (StoredState<Cart> state in states) Assert.Equal((await Storage.ReadAsync(state.GrainId)).ETag, state.ETag);
        Assert.Null(await States.ReadAsync<Cart>(cleared, StorageCalls.Name));
        GrainStates prefixed = cluster.Services.GetRequiredKeyedService<GrainStates>(ProviderCluster.Deleting);
        Assert.Equal("elsewhere", Assert.Single((await prefixed.ListGrainsAsync(_type)).Items).Key.ToString());

        async Task<List<T>> ReadAllAsync<T>(Func<string?, Task<GrainPage<T>>> read)
        {
            List<T> all = [];
            for (GrainPage<T> page = await read(null); ; page = await read(page.Continuation))
            {
                Assert.InRange(page.Items.Count, page.Continuation is null ? 1 : limit, limit);
                all.AddRange(page.Items);
                if (page.Continuation is null) return all;
            }
        }
    }

    [Fact]
    public async Task Reading_ActivatesNoGrain()
    {
        ICounterGrain counter = cluster.Grains.GetGrain<ICounterGrain>(Guid.NewGuid());
        await Storage.WriteAsync(counter.GetGrainId(), "ann");

        Assert.Contains(counter.GetGrainId(), (await States.ListGrainsAsync(States.TypeOf<CounterGrain>(), 10_000)).Items);
        Assert.Equal("ann", (await States.ReadAsync<Cart>(counter.GetGrainId(), StorageCalls.Name))!.State.Owner);

        Assert.Null(await cluster.Grains.GetGrain<IManagementGrain>(0).GetActivationAddress(counter));
    }

    [Fact]
    public async Task WrongArguments_AreRefusedWithTheirCause()
    {
        await Storage.WriteAsync(Grain(IdSpan.Create("ann")), "ann");
        await Storage.WriteAsync(Grain(IdSpan.Create("bob")), "bob");
        string? token = (await States.ListGrainsAsync(_type, 1)).Continuation;

        await Assert.ThrowsAsync<ArgumentException>(() => States.ListGrainsAsync(GrainType.Create("other"), 1, token));
        await Assert.ThrowsAsync<ArgumentException>(() => States.ListGrainsAsync(_type, 1, "no token"));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => States.ListGrainsAsync(_type, 0));
        Assert.Throws<ArgumentException>(() => States.TypeOf<ICounterGrain>());
        Exception wrongClass = await Assert.ThrowsAsync<QuorleansStorageException>(() => States.ListAsync<int>(_type, StorageCalls.Name));
        Assert.Contains("/ann}/cart as System.Int32", wrongClass.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Conflict_NamesBothProviders_OnlyIfAnotherOneWroteTheRecord()
    {
        IGrainStorage other = cluster.Services.Storage("Default");
        GrainId grain = Grain(IdSpan.Create("ann"));
        await Storage.WriteAsync(grain, "first");

        Exception shared = await Assert.ThrowsAsync<InconsistentStateException>(() => other.WriteAsync(grain, "second"));
        Exception usual = await Assert.ThrowsAsync<InconsistentStateException>(() => Storage.WriteAsync(grain, "second"));

        Assert.Contains("The providers 'Keeping' and 'Default' have the same KeyPrefix", shared.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("Another activation", shared.Message, StringComparison.Ordinal);
        Assert.Contains("Another activation", usual.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("KeyPrefix", usual.Message, StringComparison.Ordinal);
        await other.WriteStateAsync("another name", grain, StorageCalls.NewState("second"));
        Assert.Equal("first", (await Storage.ReadAsync(grain)).State!.Owner);
    }

    [Fact]
    public async Task Conflict_AfterADeletion_NamesTheProviderThatSharesTheRecord()
    {
        IGrainStorage deleting = cluster.Services.Storage(ProviderCluster.Deleting);
        IGrainStorage other = cluster.Services.Storage(ProviderCluster.LossyDeleting);
        GrainId grain = Grain(IdSpan.Create("ann"));
        GrainState<Cart> held = await deleting.WriteAsync(grain, "first");
        await other.ClearStateAsync(StorageCalls.Name, grain, await other.ReadAsync(grain));

        Exception conflict = await Assert.ThrowsAsync<InconsistentStateException>(() => deleting.WriteAsync(grain, "second", held.ETag));

        Assert.Contains("the provider 'LossyDeleting' deleted it", conflict.Message, StringComparison.Ordinal);
    }

    private GrainId Grain(IdSpan key) => new(_type, key);
}

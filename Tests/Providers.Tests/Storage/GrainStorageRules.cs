using Orleans.Storage;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>The rules for grain storage that Orleans and its applications rely on, with a test for each.</summary>
public abstract class GrainStorageRules(ProviderCluster cluster)
{
    private IGrainStorage Keeping => cluster.Services.Storage(ProviderCluster.Keeping);

    private IGrainStorage Deleting => cluster.Services.Storage(ProviderCluster.Deleting);

    public static TheoryData<string> Both => [ProviderCluster.Keeping, ProviderCluster.Deleting];

    private IGrainStorage Named(string name) => cluster.Services.Storage(name);

    [Theory, MemberData(nameof(Both))]
    public async Task Read_OfMissingRecord_ReplacesWhatTheCallerHad(string storage)
    {
        GrainState<Cart> state = new() { State = new Cart { Owner = "old" }, ETag = "old", RecordExists = true };
        await Named(storage).ReadStateAsync(StorageCalls.Name, StorageCalls.NewGrain(), state);
        Assert.Equal(new Cart(), state.State);
        Assert.Null(state.ETag);
        Assert.False(state.RecordExists);
    }

    [Theory, MemberData(nameof(Both))]
    public async Task State_IsNeverNull(string storage)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = new() { State = null! };
        await Named(storage).WriteStateAsync(StorageCalls.Name, grain, state);
        await Named(storage).ReadStateAsync(StorageCalls.Name, grain, state);
        Assert.NotNull(state.State);
        Assert.True(state.RecordExists);
        await Named(storage).ClearStateAsync(StorageCalls.Name, grain, state);
        Assert.NotNull(state.State);
        await Named(storage).ReadStateAsync(StorageCalls.Name, grain, state);
        Assert.NotNull(state.State);
    }

    [Fact]
    public async Task State_WithoutDefaultConstructor_IsCreated()
    {
        GrainState<Ticket> state = new() { State = null! };
        await Keeping.ReadStateAsync("ticket", StorageCalls.NewGrain(), state);
        Assert.NotNull(state.State);
    }

    [Theory, MemberData(nameof(Both))]
    public async Task Write_ThenRead_GivesTheStateAndItsETag(string storage)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> written = await Named(storage).WriteAsync(grain, "Привет, мир");
        Assert.True(written.RecordExists);
        GrainState<Cart> read = await Named(storage).ReadAsync(grain);
        Assert.Equal(written.State, read.State);
        Assert.Equal(written.ETag, read.ETag);
        Assert.True(read.RecordExists);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public async Task Write_WithoutETag_ConflictsWithARecord(string? etag)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> first = await Keeping.WriteAsync(grain, "first");
        GrainState<Cart> second = StorageCalls.NewState("second", 2, etag);
        await Assert.ThrowsAsync<InconsistentStateException>(() => Keeping.WriteStateAsync(StorageCalls.Name, grain, second));
        Assert.Equal(first.State, (await Keeping.ReadAsync(grain)).State);
    }

    [Theory, MemberData(nameof(Both))]
    public async Task Write_WithStaleETag_ChangesNothing(string storage)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> old = await Named(storage).WriteAsync(grain, "old");
        GrainState<Cart> newest = await Named(storage).WriteAsync(grain, "newest", old.ETag);
        string? stale = old.ETag;
        old.State = new Cart { Owner = "stale" };

        // Exactly this type: tests and applications compare it.
        InconsistentStateException conflict = await Assert.ThrowsAsync<InconsistentStateException>(() => Named(storage).WriteStateAsync(StorageCalls.Name, grain, old));
        Assert.Equal(newest.ETag, conflict.StoredEtag);
        Assert.Equal(stale, conflict.CurrentEtag);
        Assert.Equal((stale, "stale", true), (old.ETag, old.State.Owner, old.RecordExists));
        GrainState<Cart> read = await Named(storage).ReadAsync(grain);
        Assert.Equal((newest.State, newest.ETag), (read.State, read.ETag));
    }

    [Theory]
    [InlineData("*")]
    [InlineData("0")]
    [InlineData("-1")]
    [InlineData("+")]
    [InlineData("0f8fad5b-d9cb-469f-a165-70867728950e")]
    public async Task Write_WithETagOfAnotherProvider_Conflicts(string etag) =>
        await Assert.ThrowsAsync<InconsistentStateException>(() => Keeping.WriteAsync(StorageCalls.NewGrain(), "any", etag));

    [Fact]
    public async Task Write_OfTheSameState_GivesANewETag()
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = await Keeping.WriteAsync(grain, "same");
        HashSet<string?> etags = [state.ETag];
        for (int i = 0; i < 5; i++)
        {
            await Keeping.WriteStateAsync(StorageCalls.Name, grain, state);
            Assert.True(etags.Add(state.ETag));
        }

        Assert.DoesNotContain(etags, string.IsNullOrEmpty);
    }

    [Theory, MemberData(nameof(Both))]
    public async Task Clear_WithStaleETag_ChangesNothing(string storage)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> old = await Named(storage).WriteAsync(grain, "old");
        GrainState<Cart> newest = await Named(storage).WriteAsync(grain, "newest", old.ETag);
        await Assert.ThrowsAsync<InconsistentStateException>(() => Named(storage).ClearStateAsync(StorageCalls.Name, grain, old));
        GrainState<Cart> read = await Named(storage).ReadAsync(grain);
        Assert.Equal((newest.State, newest.ETag), (read.State, read.ETag));
    }

    [Theory, MemberData(nameof(Both))]
    public async Task Clear_OfNeverWrittenState_Succeeds(string storage)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = StorageCalls.NewState("never written", 1);
        state.RecordExists = true;
        await Named(storage).ClearStateAsync(StorageCalls.Name, grain, state);
        Assert.Equal(new Cart(), state.State);
        Assert.False(state.RecordExists);
        Assert.False((await Named(storage).ReadAsync(grain)).RecordExists);
    }

    [Theory, MemberData(nameof(Both))]
    public async Task Clear_Twice_Succeeds(string storage)
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = await Named(storage).WriteAsync(grain, "gone");
        await Named(storage).ClearStateAsync(StorageCalls.Name, grain, state);
        await Named(storage).ClearStateAsync(StorageCalls.Name, grain, state);
        Assert.False(state.RecordExists);
    }

    [Fact]
    public async Task Clear_ThatKeepsTheRecord_GivesANewETagThatTheNextWriteNeeds()
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = await Keeping.WriteAsync(grain, "gone");
        string? written = state.ETag;
        await Keeping.ClearStateAsync(StorageCalls.Name, grain, state);
        Assert.False(string.IsNullOrEmpty(state.ETag));
        Assert.NotEqual(written, state.ETag);
        Assert.Equal(new Cart(), state.State);

        GrainState<Cart> read = await Keeping.ReadAsync(grain);
        Assert.Equal((state.ETag, false, new Cart()), (read.ETag, read.RecordExists, read.State));
        await Assert.ThrowsAsync<InconsistentStateException>(() => Keeping.WriteAsync(grain, "without the ETag"));
        await Assert.ThrowsAsync<InconsistentStateException>(() => Keeping.WriteAsync(grain, "with the one before", written));
        Assert.True((await Keeping.WriteAsync(grain, "again", state.ETag)).RecordExists);
    }

    [Fact]
    public async Task Clear_ThatDeletesTheRecord_LeavesNoETag()
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = await Deleting.WriteAsync(grain, "gone");
        string? written = state.ETag;
        await Deleting.ClearStateAsync(StorageCalls.Name, grain, state);
        Assert.Null(state.ETag);
        Assert.Null((await Deleting.ReadAsync(grain)).ETag);

        // An activation that missed the deletion must not bring its state back, nor overwrite a new record.
        await Assert.ThrowsAsync<InconsistentStateException>(() => Deleting.WriteAsync(grain, "late", written));
        GrainState<Cart> again = await Deleting.WriteAsync(grain, "again");
        Assert.NotEqual(written, again.ETag);
        await Assert.ThrowsAsync<InconsistentStateException>(() => Deleting.WriteAsync(grain, "late", written));
    }

    [Fact]
    public async Task States_OfOtherNamesTypesAndKeys_AreIndependent()
    {
        string key = Guid.NewGuid().ToString("N");
        (string State, GrainId Grain)[] places =
        [
            ("a", GrainId.Create("cart", key)), ("b", GrainId.Create("cart", key)), ("a", GrainId.Create("order", key)), ("a", GrainId.Create("cart", key + "/a")),
            ("a/a", GrainId.Create("cart", key)), ("", GrainId.Create("cart", key)), ("a", GrainId.Create("cart", key + "}/a")), ("a", GrainId.Create("cart", "{" + key + "}")),
            ("a", GrainId.Create("cart", key + "%7D/a")), ("a", GrainId.Create("cart", key + "ä")), ("a", GrainId.Create("cart", key + "\0\n")), ("a/parts", GrainId.Create("cart", key)),
        ];
        foreach ((string state, GrainId grain) in places) await Keeping.WriteStateAsync(state, grain, StorageCalls.NewState($"{state} of {grain}", 1));
        foreach ((string state, GrainId grain) in places)
        {
            GrainState<Cart> read = new();
            await Keeping.ReadStateAsync(state, grain, read);
            Assert.Equal($"{state} of {grain}", read.State!.Owner);
        }
    }

    [Fact]
    public async Task GrainKeys_OfAnyLength_AreKeptApart()
    {
        string key = Guid.NewGuid().ToString("N") + new string('x', 100_000);
        GrainId first = GrainId.Create("cart", key + "1"), second = GrainId.Create("cart", key + "2");
        await Keeping.WriteAsync(first, "first");
        await Keeping.WriteAsync(second, "second");
        Assert.Equal("first", (await Keeping.ReadAsync(first)).State!.Owner);
        Assert.Equal("second", (await Keeping.ReadAsync(second)).State!.Owner);
    }

    [Fact]
    public async Task Writes_WithTheSameETag_LetOneWin()
    {
        GrainId grain = StorageCalls.NewGrain();
        string? etag = (await Keeping.WriteAsync(grain, "before")).ETag;
        GrainState<Cart>[] writers = [.. Enumerable.Range(0, 10).Select(i => StorageCalls.NewState($"writer {i}", i, etag))];
        bool[] won = await Task.WhenAll(writers.Select(async state =>
        {
            try
            {
                await Keeping.WriteStateAsync(StorageCalls.Name, grain, state);
                return true;
            }
            catch (InconsistentStateException)
            {
                return false;
            }
        }));
        GrainState<Cart> winner = Assert.Single(writers.Where((_, i) => won[i]));
        GrainState<Cart> read = await Keeping.ReadAsync(grain);
        Assert.Equal((winner.State, winner.ETag), (read.State, read.ETag));
    }

    [Fact]
    public async Task Grains_InParallel_ReadWhatTheyWrote() => await Parallel.ForAsync(0, 64, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, _) =>
    {
        GrainId grain = StorageCalls.NewGrain();
        GrainState<Cart> state = StorageCalls.NewState($"grain {i}");
        for (int write = 1; write <= 10; write++)
        {
            state.State!.Items = write;
            await Keeping.WriteStateAsync(StorageCalls.Name, grain, state);
            GrainState<Cart> read = await Keeping.ReadAsync(grain);
            Assert.Equal((state.State, state.ETag), (read.State, read.ETag));
        }
    });
}

[Collection(nameof(RulesOnOneNode))]
[Slow]
public sealed class GrainStorageRulesOnOneNode(OneNode cluster) : GrainStorageRules(cluster);

[Collection(nameof(RulesOnThreeNodes))]
public sealed class GrainStorageRulesOnThreeNodes(ThreeNodes cluster) : GrainStorageRules(cluster);

[Collection(nameof(RulesOnKilledNodes))]
[Slow]
public sealed class GrainStorageRulesWhileNodesAreKilled(KilledNodes cluster) : GrainStorageRules(cluster);

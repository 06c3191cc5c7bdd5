using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Indexes.Application;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>New, changed and removed indexes, and writers that do not declare them.</summary>
[Collection(nameof(IndexedNode))]
[Slow]
public sealed class IndexBuildTests(OneNode node)
{
    private readonly Application _application = new(node);

    [Fact]
    public async Task Build_ThatWasInterrupted_ShowsItsProgress_AndAnotherSiloContinuesIt()
    {
        Silo old = _application.Start(), second = _application.Start(ByAge);
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => old.PutAsync($"u{i:D3}", new() { Age = i % 100 })));
        ObservedClerk clerk = new(node.Clerk);
        clerk.Calling = async (_, key) =>
        {
            if (!key.Contains("/u299}")) return Loss.None;

            // The first silo has the lock, so the second does nothing.
            await second.WorkAsync();
            throw new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen, "The silo has died.");
        };
        await Assert.ThrowsAsync<ClerkException>(new Silo(_application, clerk, new(), ByAge).WorkAsync);
        Assert.Contains(
            "256 states are done", (await Assert.ThrowsAsync<IndexNotReadyException>(() => second.FindAsync(ByAge, 1))).Message);
        Assert.False((await second.States.GetIndexStatusAsync(ByAge)).IsReady);

        await Eventually.Holds("the build ends", async () =>
        {
            await second.WorkAsync();
            return second.Listed(ByAge).IsBuilt;
        }, Expected.NoResponse);
        Assert.Equal(300, (await second.States.WaitForIndexAsync(ByAge)).BuiltStates);
        Assert.Equal("u099 u199 u299", await second.FindAsync(ByAge, 99));
    }

    [Fact]
    public async Task Build_LeavesTheETagsOfActiveGrainsValid_AndStaleOnesInvalid()
    {
        Silo old = _application.Start();
        GrainState<User> stale = await old.PutAsync("ann", new() { Age = 1 }), active = await old.PutAsync("ann", new() { Age = 2 });
        Silo silo = await _application.ReadyAsync(ByAge);
        await Assert.ThrowsAsync<InconsistentStateException>(() => old.WriteAsync("ann", stale));
        active.State!.Age = 3;
        await old.WriteAsync("ann", active);
        await _application.ReadyAsync(ByAge, ByTag);
        await silo.WriteAsync("ann", active);
        Assert.Equal(("", "ann"), (await silo.FindAsync(ByAge, 2), await silo.FindAsync(ByAge, 3)));
    }

    [Fact]
    public async Task Build_IndexesStatesOfEverySize()
    {
        Silo old = _application.Start();
        int[] lengths = [.. Enumerable.Range(Silo.ValueBytes - 400, 200), 4 * Silo.ValueBytes];
        await Task.WhenAll(lengths.Select(length => old.PutAsync($"u{length}", new() { Age = 1, Notes = new('n', length) })));

        // The range must cross the size from which a state is stored in parts.
        string[] keys = await _application.KeysAsync();
        Assert.InRange(keys.Count(static key => key.EndsWith("/0000", StringComparison.Ordinal)), 2, lengths.Length - 1);
        Silo silo = await _application.ReadyAsync(ByAge);
        Assert.Equal(lengths.Length, await silo.States.FindAllAsync(ByAge, 1).CountAsync());
        Assert.Equal(lengths[^1], (await silo.ReadAsync($"u{lengths[^1]}")).State!.Notes!.Length);
    }

    [Fact]
    public async Task Duplicates_ThatABuildFinds_AreReported_CanBeWritten_AndBlockTheirValue()
    {
        Silo old = _application.Start();
        foreach (string key in (string[])["ann", "bob"]) await old.PutAsync(key, new() { Mail = "same" });
        Silo silo = await _application.ReadyAsync(ByMail);
        Assert.Equal([Id("ann"), Id("bob")], Assert.Single((await silo.States.GetIndexStatusAsync(ByMail)).Duplicates));
        Assert.Equal("ann bob", await silo.FindAsync(ByMail, "same"));

        await silo.PutAsync("bob", new() { Mail = "same", Age = 1 });
        await silo.PutAsync("ann", new() { Mail = "other" });
        Assert.Empty((await silo.States.GetIndexStatusAsync(ByMail)).Duplicates);
        Assert.Equal(
            Id("bob"), (await Assert.ThrowsAsync<UniqueIndexException>(() => silo.PutAsync("cid", new() { Mail = "same" }))).Owner);
    }

    [Fact]
    public async Task Writer_WithoutTheIndex_StaysAvailable_AndQueriesStayRight()
    {
        Silo old = _application.Start();
        GrainState<User> ann = await old.PutAsync("ann", new() { Age = 1 }), cleared = await old.PutAsync("cid", new());
        await old.ClearAsync("cid", cleared);
        Silo silo = await _application.ReadyAsync(ByAge);
        await silo.PutAsync("eve", new() { Age = 3 });
        Assert.Equal(PendingStates.None, silo.Listed(ByAge).Pending);

        // The creation comes first, while this writer has not read the catalog.
        await _application.Start().PutAsync("bob", new() { Age = 4 });
        (ann.State!.Age, cleared.State!.Age) = (5, 2);
        await old.WriteAsync("ann", ann);
        await old.WriteAsync("cid", cleared);
        Assert.Equal(("cid eve bob ann", ""), (await silo.FindAsync(ByAge, new GrainIndexRange<int>()), await silo.FindAsync(ByAge, 1)));

        await silo.WorkAsync();
        _application.Time.Advance(TimeSpan.FromMinutes(1));
        await silo.WorkAsync();
        Assert.Equal(PendingStates.None, silo.Listed(ByAge).Pending);
        Assert.Equal("cid eve bob ann", await silo.FindAsync(ByAge, new GrainIndexRange<int>()));
        await old.ClearAsync("ann", ann);
        Assert.Equal("", await silo.FindAsync(ByAge, 5));
    }

    [Fact]
    public async Task Writer_WithoutAUniqueIndex_FreesValues_AndItsDuplicatesAreReported()
    {
        Silo silo = await _application.ReadyAsync(ByMail), old = _application.Start();
        await silo.PutAsync("ann", new() { Mail = "a@x" });
        await old.PutAsync("ann", new() { Mail = "new" });
        await silo.PutAsync("bob", new() { Mail = "a@x" });
        await old.PutAsync("cid", new() { Mail = "a@x" });
        await silo.WorkAsync();
        Assert.Equal([Id("bob"), Id("cid")], Assert.Single((await silo.States.GetIndexStatusAsync(ByMail)).Duplicates));
    }

    [Fact]
    public async Task State_ThatDoesNotFitItsClass_MakesQueriesSaySo_UntilItIsCorrected()
    {
        Silo silo = await _application.ReadyAsync(ByAge);
        string? read = (await silo.PutAsync("ann", new() { Age = 1 })).ETag;
        StateStore console = new(node.Clerk, KeyValueLimits.Default, int.MaxValue);
        StateKey key = silo.Indexes.Keys.Of(Id("ann"), State);
        StateETag etag = await console.WriteAsync(key, new object(), read, """{"Age":"old"}"""u8.ToArray(), default);
        await silo.WorkAsync();
        Assert.Contains(
            $"{key} cannot be indexed", (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(ByAge, 1))).Message);

        await console.WriteAsync(key, new object(), etag.Text, """{"Age":2}"""u8.ToArray(), default);
        Assert.Equal(("", "ann"), (await silo.FindAsync(ByAge, 1), await silo.FindAsync(ByAge, 2)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Function_ThatFailsForAState_LeavesOtherIndexesAlone(bool throws)
    {
        GrainIndex<User, int> failing =
            new("failing", "user", State, user => throws ? [user.Mail!.Length] : Enumerable.Range(0, 100));
        await _application.Start().PutAsync("ann", new() { Age = 1 });
        Silo silo = await _application.ReadyAsync(failing, ByAge);
        Assert.Equal("ann", await silo.FindAsync(ByAge, 1));
        Assert.Contains("cannot be indexed", (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(failing, 1))).Message);
    }

    [Fact]
    public async Task Function_WithANewVersion_IsBuiltBesideTheOldOne()
    {
        GrainIndex<User, int> decades = new("age", "user", State, static user => [user.Age / 10]) { Version = 2 };
        Silo old = await _application.ReadyAsync(ByAge);
        await old.PutAsync("ann", new() { Age = 31 });
        Silo silo = await _application.ReadyAsync(decades);
        await old.PutAsync("bob", new() { Age = 32 });
        await silo.PutAsync("cid", new() { Age = 31 });
        Assert.Equal(("ann bob cid", "ann cid"), (await silo.FindAsync(decades, 3), await old.FindAsync(ByAge, 31)));
    }

    [Fact]
    public async Task Function_ThatChangedWithoutANewVersion_IsNoticed_UntilARebuild()
    {
        GrainIndex<User, int> decades = new("age", "user", State, static user => [user.Age / 10]);
        await (await _application.ReadyAsync(ByAge)).PutAsync("ann", new() { Age = 31 });
        Silo silo = await _application.ReadyAsync(decades);
        Assert.Contains("new Version", (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(decades, 3))).Message);
        await silo.States.RebuildIndexAsync(decades);
        await silo.WorkAsync();
        Assert.Equal("ann", await silo.FindAsync(decades, 3));
    }

    [Fact]
    public async Task FunctionThatDiffersOnlyForALateState_IsFoundByEachSilo()
    {
        GrainIndex<User, int> capped = new("age", "user", State, static user => [Math.Min(user.Age, 168)]);
        Silo before = await _application.ReadyAsync(ByAge);
        await Task.WhenAll(Enumerable.Range(100, 70).Select(age => before.PutAsync($"u{age}", new() { Age = age })));
        for (int i = 0; i < 2; i++)
        {
            Silo silo = await _application.ReadyAsync(capped);
            await silo.WorkAsync();
            Assert.Contains("u169", (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(capped, 168))).Message);
        }
    }

    [Fact]
    public async Task Entry_OfTheLastTime_ThatAnEarlierVersionShiftedByItsZone_IsNoChangedFunction()
    {
        GrainIndex<User, DateTime> earlier = new("end", "user", State, static _ => [DateTime.MaxValue.AddHours(-9)]);
        GrainIndex<User, DateTime> byEnd = new("end", "user", State, static _ => [DateTime.MaxValue]);
        await (await _application.ReadyAsync(earlier)).PutAsync("ann", new());
        Silo silo = await _application.ReadyAsync(byEnd);
        Assert.Equal("ann", await silo.FindAsync(byEnd, new GrainIndexRange<DateTime> { From = DateTime.UnixEpoch }));
    }

    [Fact]
    public async Task Index_ThatNoSiloDeclares_IsRemoved_AndItsRecordsGetTheEarlierFormat()
    {
        Silo declaring = await _application.ReadyAsync(ByMail), silo = _application.Start();
        string id = declaring.Listed(ByMail).Id;
        await declaring.PutAsync("ann", new() { Mail = "a@x" });
        GrainState<User> bob = await silo.PutAsync("bob", new() { Mail = "b@x" });
        await silo.CleanAsync();
        Assert.Equal("ann", await declaring.FindAsync(ByMail, "a@x"));

        // The key expires an hour after the last silo with the index.
        await node.Clerk.DeleteAsync(IndexKeys.Declared(id));
        await silo.CleanAsync();
        Assert.Empty(await _application.KeysAsync("$index/"));
        Assert.Empty(await silo.Indexes.ScanAsync(IndexKeys.Of(id), 10, default).ToListAsync());
        foreach (string key in await _application.KeysAsync()) Assert.Equal(1, (await node.Clerk.GetAsync(key)).Value.Span[0]);
        await Assert.ThrowsAsync<IndexNotReadyException>(() => declaring.FindAsync(ByMail, "a@x"));
        await silo.WriteAsync("bob", bob);
    }

    [Fact]
    public async Task UniqueValue_InARemovedIndex_FailsNoWrite()
    {
        Silo silo = await _application.ReadyAsync(ByMail);
        await silo.PutAsync("ann", new() { Mail = "a@x" });
        GrainState<User> bob = await silo.PutAsync("bob", new());

        // The new build changes the record's version. So the first silo plans again before it has read the new catalog.
        Silo other = _application.Start(ByMail);
        await other.States.RebuildIndexAsync(ByMail);
        await other.WorkAsync();
        await other.PutAsync("ann", new() { Mail = "new" });
        bob.State!.Mail = "a@x";
        await silo.WriteAsync("bob", bob);
        Assert.Equal("bob", await other.FindAsync(ByMail, "a@x"));
    }

    [Fact]
    public async Task Index_WhileAnEarlierVersionRuns_DoesNotExist()
    {
        Silo silo = await _application.ReadyAsync(ByAge);
        await silo.PutAsync("ann", new() { Age = 1 });
        silo.Obstacle = new IndexObstacle("n3 is old.", IsWriter: true);
        Assert.Contains("n3 is old.", (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(ByAge, 1))).Message);
        await silo.WorkAsync();
        await silo.CleanAsync();
        Assert.Single(await _application.KeysAsync());

        // An earlier version creates a record without looking at a guard.
        StateKey bob = silo.Indexes.Keys.Of(Id("bob"), State);
        await node.Clerk.PutAsync(bob.Record, StateRecord.Encode(bob, StateFlags.Exists, WriteId.Next(), """{"Age":1}"""u8));
        silo.Obstacle = null;
        await silo.WorkAsync();
        Assert.Equal("ann bob", await silo.FindAsync(ByAge, 1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EarlierVersion_ThatComesAndGoesDuringLongWork_IsNoticed(bool isBuilt)
    {
        ObservedClerk clerk = new(node.Clerk);
        Silo old = _application.Start(), silo = new(_application, clerk, new(), ByAge);
        if (isBuilt) await silo.WorkAsync();
        await old.PutAsync("u000", new());
        await Task.WhenAll(Enumerable.Range(1, 256).Select(i => old.PutAsync($"u{i:D3}", new())));
        StateKey ann = silo.Indexes.Keys.Of(Id("ann"), State);
        clerk.Calling = async (method, key) =>
        {
            // The last state is in the second batch.
            if (method == "txn" && key.Contains("/u256}")) silo.Obstacle = null;
            if (method != "txn" || !key.Contains("/u000}")) return Loss.None;
            silo.Obstacle = new IndexObstacle("n3 is old.", IsWriter: true);
            await node.Clerk.PutAsync(ann.Record, StateRecord.Encode(ann, StateFlags.Exists, WriteId.Next(), """{"Age":1}"""u8));
            return Loss.None;
        };
        await silo.WorkAsync();

        (clerk.Calling, silo.Obstacle) = (static (_, _) => Task.FromResult(Loss.None), null);
        await silo.WorkAsync();
        Assert.Equal("ann", await silo.FindAsync(ByAge, 1));
    }

    [Fact]
    public async Task State_WithAMissingPart_DoesNotStallTheBuild_AndQueriesNameIt_UntilThePartIsBack()
    {
        Silo old = _application.Start();
        await old.PutAsync("ann", new() { Age = 1, Notes = new('n', 2 * Silo.ValueBytes) });
        string part = (await _application.KeysAsync("$grains/"))[^1];
        ReadOnlyMemory<byte> saved = (await node.Clerk.GetAsync(part)).Value;
        await node.Clerk.DeleteAsync(part);

        Silo silo = await _application.ReadyAsync(ByAge);
        Assert.Contains(
            $"{silo.Indexes.Keys.Of(Id("ann"), State)} cannot be indexed. Parts of it are missing",
            (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(ByAge, 1))).Message);
        await node.Clerk.PutAsync(IndexKeys.Bytes(part), saved);
        Assert.Equal("ann", await silo.FindAsync(ByAge, 1));
    }

    [Fact]
    public async Task Grain_ThatWritesWithoutAPause_OnASiloWithoutIndexes_DoesNotStarveTheBuild()
    {
        GrainState<User> ann = await _application.Start().PutAsync("ann", new() { Age = 1 });
        ObservedClerk clerk = new(node.Clerk);
        Silo old = _application.Start(), silo = new(_application, clerk, new(), ByAge);
        clerk.Calling = async (method, key) =>
        {
            if (method == "txn" && key.Contains("/ann}")) await old.WriteAsync("ann", ann);
            return Loss.None;
        };
        for (int steps = 0; steps < 12 && await Record.ExceptionAsync(silo.WorkAsync) is not null; steps++) await old.CleanAsync();
        Assert.Equal("ann", await silo.FindAsync(ByAge, 1));
    }

    [Fact]
    public async Task Silo_WithoutIndexesAndWithFewWrites_ReadsNothingInTheBackground()
    {
        GrainState<User> ann = await _application.Start().PutAsync("ann", new());
        ObservedClerk clerk = new(node.Clerk);
        Silo silo = new(_application, clerk, new());
        await silo.WriteAsync("ann", ann);
        clerk.Calling = static (_, _) => throw new InvalidOperationException("The store was called.");
        Assert.Null(await Record.ExceptionAsync(silo.CleanAsync));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RestoredState_ConflictsWithAnETag_FromBeforeTheBuild(bool isBuiltAgain)
    {
        Silo old = _application.Start();
        GrainState<User> active = await old.PutAsync("ann", new() { Age = 2 });
        Silo silo = await _application.ReadyAsync(ByAge);
        StateKey key = silo.Indexes.Keys.Of(Id("ann"), State);

        await CatalogStore.BeginRestoreAsync(node.Clerk, default);
        await node.Clerk.PutAsync(
            key.Record, StateRecord.Encode(key, StateFlags.Exists | StateFlags.Indexed, WriteId.Next(), """{"Age":1}"""u8));
        await CatalogStore.EndRestoreAsync(node.Clerk, default);
        if (isBuiltAgain) await silo.WorkAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => old.WriteAsync("ann", active));
    }

    [Fact]
    public async Task Restore_SuspendsIndexes_AndTheyAreBuiltAgainAfterwards()
    {
        Silo silo = await _application.ReadyAsync(ByAge);
        await silo.PutAsync("ann", new() { Age = 1 });
        byte[] key = silo.Indexes.Keys.Of(Id("ann"), State).Record;
        ReadOnlyMemory<byte> saved = (await node.Clerk.GetAsync(key)).Value;
        GrainState<User> later = await silo.PutAsync("ann", new() { Age = 2 });

        await CatalogStore.BeginRestoreAsync(node.Clerk, default);
        await node.Clerk.PutAsync(key, saved);
        await silo.WorkAsync();
        Assert.Contains("restored", (await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.FindAsync(ByAge, 2))).Message);
        await CatalogStore.EndRestoreAsync(node.Clerk, default);
        await silo.WorkAsync();
        Assert.Equal(("ann", ""), (await silo.FindAsync(ByAge, 1), await silo.FindAsync(ByAge, 2)));
        await Assert.ThrowsAsync<InconsistentStateException>(() => silo.WriteAsync("ann", later));
    }
}

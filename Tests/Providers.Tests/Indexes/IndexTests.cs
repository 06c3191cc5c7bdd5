using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Tests.Clusters;
using static Quorleans.Providers.Tests.Indexes.Application;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>Writes and queries of indexes that are ready.</summary>
[Collection(nameof(IndexedNode))]
public sealed class IndexTests(OneNode node)
{
    private readonly Application _application = new(node);

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 5 * Silo.ValueBytes)]
    [InlineData(true, 5 * Silo.ValueBytes)]
    public async Task Entries_FollowEachWriteAndClear(bool deletes, int bytes)
    {
        Silo silo = _application.Start(new QuorleansGrainStorageOptions { DeleteStateOnClear = deletes }, ByTag, ByMail);
        await silo.WorkAsync();
        GrainState<User> ann = await silo.PutAsync("ann", new() { Mail = "a@x", Tags = ["red", "", "red"], Notes = new('n', bytes) });
        await silo.PutAsync("bob", new() { Tags = ["red", "redder"] });
        Assert.Equal(("ann bob", "ann", "ann"), (await silo.FindAsync(ByTag, "red"), await silo.FindAsync(ByTag, ""), await Mail()));
        Assert.Equal(ann.ETag, (await silo.ReadAsync("ann")).ETag);

        ann.State!.Tags = ["redder"];
        await silo.WriteAsync("ann", ann);
        Assert.Equal(("bob", "ann bob"), (await silo.FindAsync(ByTag, "red"), await silo.FindAsync(ByTag, "redder")));

        await silo.ClearAsync("ann", ann);
        Assert.Equal(("bob", ""), (await silo.FindAsync(ByTag, "redder"), await Mail()));
        Assert.Equal(deletes ? 0 : 2, (await _application.KeysAsync()).Count(static key => key.Contains("/ann}")));
        await silo.PutAsync("cid", new() { Mail = "a@x" });

        Task<string> Mail() => silo.FindAsync(ByMail, "a@x");
    }

    [Fact]
    public async Task Range_ReturnsPagesInTheOrderOfTheValues()
    {
        Silo silo = await _application.ReadyAsync(ByAge);
        foreach ((string key, int age) in new[] { ("a", 100), ("b", -3), ("c", 9), ("d", 0), ("e", 10), ("f", 9) })
            await silo.PutAsync(key, new() { Age = age });
        Assert.Equal("b d c f e a", await silo.FindAsync(ByAge, new GrainIndexRange<int>()));
        Assert.Equal("d c f", await silo.FindAsync(ByAge, new GrainIndexRange<int> { From = 0, To = 10 }));
        Assert.Equal("c f e", await silo.FindAsync(ByAge, new GrainIndexRange<int> { From = 9, Through = 10 }, limit: 1));
        Assert.Equal("b", await silo.FindAsync(ByAge, new GrainIndexRange<int> { To = 0, Through = 50 }));
        Assert.Equal("", await silo.FindAsync(ByAge, new GrainIndexRange<int> { From = 10, To = 9 }));

        string? token = (await silo.States.FindAsync(ByAge, 9, limit: 1)).Continuation;
        Assert.Equal([Id("f")], (await silo.States.FindAsync(ByAge, 9, 1, token)).Items);
        await Assert.ThrowsAsync<ArgumentException>(() => silo.States.FindAsync(ByAge, 10, 1, token));
        await Assert.ThrowsAsync<ArgumentException>(() => silo.States.FindAsync(ByAge, 9, 1, "no token"));
    }

    [Fact]
    public async Task Grains_WithAnyKey_AreFound_AndOtherStatesAreNot()
    {
        string[] keys = ["a/b {c} 100% +é", new('k', 3000)];
        Silo before = _application.Start();
        foreach (string key in keys) await before.PutAsync(key, new() { Age = 7 });
        Silo silo = await _application.ReadyAsync(ByAge);
        await silo.Storage.WriteStateAsync("other", Id("ann"), new GrainState<User>(new() { Age = 7 }));
        await silo.Storage.WriteStateAsync(State, GrainId.Create("users", "ann"), new GrainState<User>(new() { Age = 7 }));
        Assert.Equal(keys.Select(Id).ToHashSet(), await silo.States.FindAllAsync(ByAge, 7).ToHashSetAsync());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3 * Silo.ValueBytes)]
    public async Task UniqueValue_OfAnotherGrain_FailsTheWriteAndChangesNothing(int bytes)
    {
        Silo silo = await _application.ReadyAsync(ByMail, ByAge);
        GrainState<User> ann = await silo.PutAsync("ann", new() { Mail = "a@x" }), bob = await silo.PutAsync("bob", new() { Mail = "b@x" });
        (string[] keys, string? etag) = (await _application.KeysAsync(), bob.ETag);
        bob.State = new() { Mail = "a@x", Age = 5, Notes = new('n', bytes) };
        UniqueIndexException error = await Assert.ThrowsAsync<UniqueIndexException>(() => silo.WriteAsync("bob", bob));
        Assert.Equal(("mail", Id("ann")), (error.IndexName, error.Owner));
        Assert.Equal(keys, await _application.KeysAsync());
        Assert.Equal((etag, etag), (bob.ETag, (await silo.ReadAsync("bob")).ETag));

        ann.State!.Mail = null;
        await silo.WriteAsync("ann", ann);
        await silo.WriteAsync("bob", bob);
        Assert.Equal(("bob", ""), (await silo.FindAsync(ByMail, "a@x"), await silo.FindAsync(ByMail, "b@x")));
    }

    [Fact]
    public async Task UniqueValue_ThatManyWantAtOnce_GoesToOne()
    {
        Silo silo = await _application.ReadyAsync(ByMail);
        Exception?[] errors = await Task.WhenAll(Enumerable.Range(0, 12).Select(
            async i => await Record.ExceptionAsync(() => silo.PutAsync($"u{i}", new() { Mail = "one" }))));
        Assert.Equal(11, errors.Count(static error => error is UniqueIndexException));
        Assert.Equal($"u{Array.IndexOf(errors, null)}", await silo.FindAsync(ByMail, "one"));
    }

    [Fact]
    public async Task StaleActivation_OfAnIndexedState_Conflicts()
    {
        Silo silo = await _application.ReadyAsync(ByAge);
        GrainState<User> stale = await silo.PutAsync("ann", new() { Age = 1 });
        await silo.PutAsync("ann", new() { Age = 2 });
        await Assert.ThrowsAsync<InconsistentStateException>(() => silo.WriteAsync("ann", stale));
        await Assert.ThrowsAsync<InconsistentStateException>(() => silo.ClearAsync("ann", stale));
        Assert.Equal("ann", await silo.FindAsync(ByAge, new GrainIndexRange<int> { From = 2 }));
    }

    [Fact]
    public async Task Values_UpToTheLimit_CanAllBeReplaced_AndMoreAreRefused()
    {
        Silo silo = await _application.ReadyAsync(ByTag);
        await silo.PutAsync("ann", new() { Tags = Tags("a", 56) });
        await silo.PutAsync("ann", new() { Tags = Tags("b", 56) });
        QuorleansStorageException error =
            await Assert.ThrowsAsync<QuorleansStorageException>(() => silo.PutAsync("ann", new() { Tags = Tags("c", 57) }));
        Assert.Contains("at most 56 values", error.Message);
        Assert.Equal((OperationOutcome.DidNotHappen, "ann"), (error.Outcome, await silo.FindAsync(ByTag, "b55")));

        static string[] Tags(string start, int count) => [.. Enumerable.Range(0, count).Select(i => start + i)];
    }

    [Fact]
    public async Task State_WithTheMostParts_IsCreatedAndIndexed()
    {
        Silo silo = await _application.ReadyAsync(ByAge, ByMail);
        await silo.PutAsync("ann", new() { Age = 3, Mail = "a@x", Notes = new('n', (125 * Silo.ValueBytes) + 500) });
        Assert.Equal("ann", await silo.FindAsync(ByAge, 3));
    }

    [Fact]
    public async Task Calls_ToTheStore_AreOneForEachWrite_AndTwoForALookup()
    {
        ObservedClerk clerk = new(node.Clerk);
        Silo silo = new(_application, clerk, new(), ByAge);
        await silo.WorkAsync();
        GrainState<User> plain = new(new()), indexed = new(new());
        List<string> calls = [];
        clerk.Calling = (method, _) =>
        {
            calls.Add(method);
            return Task.FromResult(Loss.None);
        };
        for (int i = 0; i < 2; i++) await silo.Storage.WriteStateAsync("plain", Id("ann"), plain);
        for (int i = 0; i < 2; i++, indexed.State!.Age++) await silo.WriteAsync("ann", indexed);
        await silo.States.FindAsync(ByAge, 1);
        Assert.Equal(["txn", "cas", "txn", "txn", "scan", "get"], calls);
    }
}

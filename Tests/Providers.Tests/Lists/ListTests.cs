using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Lists;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Indexes;
using static Quorleans.Providers.Tests.Indexes.Application;

namespace Quorleans.Providers.Tests.Lists;

[Collection(nameof(ListsNode))]
[Slow]
public sealed class ListTests(OneNode node)
{
    private static readonly GrainIndex<User, (string?, int)> Oldest =
        new("oldest", "user", State, static user => [(user.Mail, user.Age)]) { IsDescending = true };

    private static readonly GrainQuery<User> OfA = Oldest.Query().With("a"), OfB = Oldest.Query().With("b");
    private readonly Application _application = new(node);

    [Fact]
    public async Task Token_ThatIsDamagedOrOfAnotherQuery_IsRefused()
    {
        var silo = await FillAsync();
        string token = (await silo.States.QueryAsync(OfA, new() { Limit = 1 })).Continuation!;
        string ofFind = (await silo.States.FindRangeAsync(Oldest, new(), limit: 1)).Continuation!;
        List<string> damaged = [ofFind, token + "A", token + " ", "é", "%", new string('A', 100_000)];
        for (int i = 0; i < token.Length; i++)
        {
            damaged.Add(token.Remove(i, 1).Insert(i, token[i] == 'B' ? "C" : "B"));
            if (i > 0) damaged.Add(token[..i]);
        }

        foreach (string text in damaged) await AssertRefusedAsync(silo.States, OfA, text);
        await AssertRefusedAsync(silo.States, OfB, token);
        await AssertRefusedAsync(silo.States, Oldest.Query(), token);
        await AssertRefusedAsync(silo.States, Oldest.Query().With("a").WithRange(new() { From = 0 }), token);
        await AssertRefusedAsync(new Application(node).Start(Oldest).States, OfA, token);

        // The checksum fits, and the position is among the rows of b.
        string outside = new PageToken(OfB.Range.From, 0).Encode(silo.Listed(Oldest).Definition, OfA.Range);
        await AssertRefusedAsync(silo.States, OfA, outside);

        await silo.States.RebuildIndexAsync(Oldest);
        await Assert.ThrowsAsync<IndexNotReadyException>(() => silo.States.QueryAsync(OfA));
        await silo.WorkAsync();
        Assert.Equal("a3 a2 a1", KeysOf(await silo.States.QueryAsync(OfA, new() { Continuation = token })));
        Assert.Equal("a4 a3 a2 a1", KeysOf(await silo.States.QueryAsync(OfA, new() { Continuation = "" })));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task States_ThatChangeAfterTheScan_AreReplacedByTheNextOnes(bool writerHasIndex)
    {
        await FillAsync();
        var writer = _application.Start(writerHasIndex ? [Oldest] : []);
        GrainStates states = ChangingAfterTheScan(async () =>
        {
            await writer.PutAsync("a4", new() { Mail = "b", Age = 4 });
            await writer.ClearAsync("a3", await writer.ReadAsync("a3"));
        });
        Assert.Equal("a2 a1", KeysOf(await states.QueryAsync(OfA, new() { Limit = 2 })));
    }

    [Theory]
    [InlineData("a4", 9, 0, 2, "a4 a3 a2 a1")]
    [InlineData("a3", 9, 0, 2, "a3 a4 a2 a1")]
    [InlineData("a4", 2, 0, 9, "a3 a2 a4 a1")]
    [InlineData("a4", 2, 0, 3, "a3 a2 a4 a1")]
    [InlineData("a4", 0, 0, 9, "a3 a2 a1 a4")]
    [InlineData("a4", 0, 0, 3, "a3 a2 a1 a4")]
    [InlineData("a4", 0, 0, 1, "a3 a2 a1 a4")]
    [InlineData("a2", 9, 1, 9, "a3 a1")]
    public async Task State_ThatMovesAfterTheScan_IsListedAtItsNewPlace(string key, int age, int skip, int limit, string expected)
    {
        var writer = await FillAsync();
        GrainStates states = ChangingAfterTheScan(() => writer.PutAsync(key, new() { Mail = "a", Age = age }));
        List<StoredState<User>> found = await states.WalkAsync(OfA, new() { Skip = skip, Limit = limit });
        Assert.Equal(expected, KeysOf(new(found, null)));
    }

    [Fact]
    public async Task State_ThatMovesAfterThePageHasTakenIt_IsNotListedAgain()
    {
        var silo = await FillAsync();
        await Task.WhenAll(Enumerable.Range(5, 95).Select(age => silo.PutAsync($"a{age}", new() { Mail = "a", Age = age })));
        Lazy<Task> move = new(() => silo.PutAsync("a99", new() { Mail = "a", Age = 0 }));
        bool hasTakenIt = false;
        ObservedClerk clerk = new(node.Clerk)
        {
            Calling = async (_, _) =>
            {
                if (hasTakenIt) await move.Value;
                return Loss.None;
            },
        };
        GrainStates states = new Indexes.Silo(_application, clerk, new(), Oldest).States;
        Assert.Equal("a99 a1", KeysOf(await states.QueryAsync(OfA, new() { Limit = 3, Where = IsAtAnEnd })));
        Assert.True(move.IsValueCreated);

        bool IsAtAnEnd(User user)
        {
            hasTakenIt = true;
            return user.Age is 99 or <= 1;
        }
    }

    [Fact]
    public async Task Page_ReadsOnlyItsOwnStates_AndStopsAtItsBounds()
    {
        await FillAsync();
        int reads = 0;
        ObservedClerk clerk = new(node.Clerk)
        {
            Calling = (_, key) =>
            {
                if (key.StartsWith("$grains/", StringComparison.Ordinal)) Interlocked.Increment(ref reads);
                return Task.FromResult(Loss.None);
            },
        };
        GrainStates states = new Indexes.Silo(_application, clerk, new(), Oldest).States;
        Assert.Equal(4, await states.CountAsync(OfA));
        GrainPage<StoredState<User>> last = await states.QueryAsync(OfA, new() { Skip = 2, Limit = 2 });
        Assert.Equal(("a2 a1", 2), (KeysOf(last), reads));
        Assert.Null(last.Continuation);

        GrainPage<StoredState<User>> cut = await states.QueryAsync(OfA, new() { Where = static user => user.Age == 1, MaxRejected = 2 });
        Assert.True(cut is { IsPartial: true, Items: [] });
        Assert.Equal("a2 a1", KeysOf(await states.QueryAsync(OfA, new() { Continuation = cut.Continuation })));

        GrainPageOptions<User>[] wrong = [new() { Skip = 10_001 }, new() { Skip = -1 }, new() { Limit = 0 }, new() { MaxRejected = 0 }];
        foreach (GrainPageOptions<User> options in wrong)
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => states.QueryAsync(OfA, options));
    }

    [Fact]
    public async Task Page_OfLargeStates_EndsAfter16Mebibytes()
    {
        // The node's own provider has values of the full size.
        GrainStates states = node.Services.GetRequiredService<GrainStates>();
        IGrainStorage storage = node.Services.GetRequiredService<IGrainStorage>();
        await new Application(node) { Scope = states.Source.Scope }.ReadyAsync(Oldest);
        await storage.WriteStateAsync(State, Id("large"), new GrainState<User>(new() { Mail = "a", Age = 2, Notes = new('x', 16 << 20) }));
        await storage.WriteStateAsync(State, Id("small"), new GrainState<User>(new() { Mail = "a", Age = 1 }));

        GrainPage<StoredState<User>> first = await states.QueryAsync(OfA);
        Assert.Equal(("large", true), (KeysOf(first), first.IsPartial));
        Assert.Equal("small", KeysOf(await states.QueryAsync(OfA, new() { Continuation = first.Continuation })));
    }

    [Fact]
    public async Task Function_ThatChangedWithoutItsVersion_FailsTheQuery()
    {
        await FillAsync();
        GrainIndex<User, (string?, int)> changed =
            new("oldest", "user", State, static user => [(user.Mail, -user.Age)]) { IsDescending = true };
        var error = await Assert.ThrowsAsync<IndexNotReadyException>(() => _application.Start().States.QueryAsync(changed.Query()));
        Assert.Contains("new Version", error.Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task UniqueTuple_BelongsToOneGrain_AlsoWithNull(bool isDescending)
    {
        GrainIndex<User, (int, string?)> unique =
            new("unique", "user", State, static user => [(user.Age, user.Mail)]) { IsUnique = true, IsDescending = isDescending };
        var silo = await _application.ReadyAsync(unique);
        string?[] mails = ["a b", "a", "", null];
        foreach ((int i, string? mail) in mails.Index())
        {
            await silo.PutAsync($"owner{i}", new() { Age = 1, Mail = mail });
            await silo.PutAsync("other", new() { Age = 2, Mail = mail });
            var error = await Assert.ThrowsAsync<UniqueIndexException>(() => silo.PutAsync("other", new() { Age = 1, Mail = mail }));
            Assert.Equal(Id($"owner{i}"), error.Owner);
            Assert.Equal($"owner{i}", await silo.FindAsync(unique, (1, mail)));
        }

        GrainIndexRange<(int, string?)> range = new() { From = (1, null), To = (1, "a b") };
        Assert.Equal(isDescending ? "owner1 owner2 owner3" : "owner3 owner2 owner1", await silo.FindAsync(unique, range));
    }

    [Fact]
    public async Task LongKeysAndTexts_AndStatesInParts_AreListed()
    {
        var silo = await _application.ReadyAsync(Oldest);
        string key = new('k', 1_100), mail = new('€', 2_000);
        GrainState<User> written = await silo.PutAsync(key, new() { Mail = mail, Age = 2 });
        await silo.PutAsync("second", new() { Mail = mail, Age = 1 });
        await silo.PutAsync("longer", new() { Mail = mail + "x" });

        List<StoredState<User>> found = await silo.States.WalkAsync(Oldest.Query().With(mail), new() { Limit = 1 });
        Assert.Equal([Id(key), Id("second")], found.Select(static stored => stored.GrainId));
        Assert.Equal(written.ETag, found[0].ETag);
        Assert.Equal(3, await silo.States.CountAsync(Oldest.Query().WithPrefix("€€")));
        Assert.Throws<ArgumentException>(() => Oldest.Query().WithPrefix(mail));

        GrainIndex<User, (string, string, string)> wide = new("wide", "user", State, _ => [(mail, mail, mail)]);
        var error = await Assert.ThrowsAsync<QuorleansStorageException>(() => _application.Start(wide).PutAsync("wide", new()));
        Assert.Contains("shorter texts", error.Message);
    }

    [Fact]
    public async Task State_WithSeveralTuples_IsListedForEach_UntilItExpires()
    {
        GrainIndex<User, (string, int, bool, char, long)> byTag =
            new("tags", "user", State, static user => user.Tags.Select(tag => (tag, user.Age, true, 'c', 5L)));
        var silo = _application.Start(new QuorleansGrainStorageOptions { ExpireAfter = TimeSpan.FromMinutes(1) }, byTag);
        await silo.WorkAsync();
        await silo.PutAsync("ann", new() { Tags = ["x", "y"] });
        Assert.Equal("ann ann", KeysOf(await silo.States.QueryAsync(byTag.Query())));
        Assert.Equal("ann", KeysOf(await silo.States.QueryAsync(byTag.Query().With("y").With(0).With(true).With('c').With(5))));

        _application.Time.Advance(TimeSpan.FromMinutes(10));
        await silo.WorkAsync();
        Assert.Equal(0, await silo.States.CountAsync(byTag.Query()));
    }

    [Fact]
    public async Task OperatorsLookup_TakesTheFirstParts()
    {
        await FillAsync();
        StoredIndex index = Assert.Single(await StoredIndex.ListAsync(node.Clerk, _application.Scope, Oldest.GrainType, default));
        Assert.Equal("a4 a3 a2 a1", await FindAsync("a", "a"));
        Assert.Equal("b1 a4 a3", await FindAsync("""["a", 3]""", """["b", 1]"""));
        foreach (string wrong in (string[])["[", """["a", "x"]""", """["a", 1, 2]"""])
            Assert.Contains("(String, Int32)", (await Assert.ThrowsAsync<ArgumentException>(() => FindAsync(wrong, wrong))).Message);

        async Task<string> FindAsync(string lowest, string highest)
        {
            GrainPage<GrainId> page = await index.FindAsync(node.Clerk, [], (lowest, highest), 10, null, default);
            return string.Join(' ', page.Items.Select(static grain => grain.Key));
        }
    }

    [Fact]
    public void UnsupportedTuplesAndNull_AreRefused()
    {
        Assert.Throws<NotSupportedException>(static () => new GrainIndex<User, (int, Uri)>("i", "user", State, static _ => []));
        Assert.Throws<NotSupportedException>(static () => new GrainIndex<User, (int, (int, int))>("i", "user", State, static _ => []));
        Assert.Throws<NotSupportedException>(
            static () => new GrainIndex<User, (int, int, int, int, int, int)>("i", "user", State, static _ => []));
        Assert.Throws<ArgumentNullException>(static () => ByTag.Query().With(null!));
    }

    private static string KeysOf(GrainPage<StoredState<User>> page) => string.Join(' ', page.Items.Select(static one => one.GrainId.Key));

    private static async Task AssertRefusedAsync(GrainStates states, GrainQuery<User> query, string token)
    {
        var error = await Assert.ThrowsAsync<ArgumentException>(() => states.QueryAsync(query, new() { Continuation = token }));
        Assert.Contains("damaged, or belongs to another query", error.Message);
    }

    private GrainStates ChangingAfterTheScan(Func<Task> write)
    {
        Lazy<Task> change = new(write);
        ObservedClerk clerk = new(node.Clerk)
        {
            Calling = async (_, key) =>
            {
                if (key.StartsWith("$grains/", StringComparison.Ordinal)) await change.Value;
                return Loss.None;
            },
        };
        return new Indexes.Silo(_application, clerk, new(), Oldest).States;
    }

    private async Task<Indexes.Silo> FillAsync()
    {
        var silo = await _application.ReadyAsync(Oldest);
        await Task.WhenAll(
            from mail in (string[])["a", "b"]
            from age in Enumerable.Range(1, 4)
            select silo.PutAsync($"{mail}{age}", new() { Mail = mail, Age = age }));
        return silo;
    }
}

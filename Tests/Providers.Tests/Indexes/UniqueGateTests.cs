using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Indexes.Application;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>Writes while a unique index lacks some of the stored values.</summary>
[Collection(nameof(IndexedNode))]
[Slow]
public sealed class UniqueGateTests(OneNode node)
{
    private readonly Application _application = new(node);

    [Theory]
    [InlineData("restoring", "being restored")]
    [InlineData("restored", "about to begin")]
    [InlineData("rebuilt", "about to begin")]
    public async Task NewValue_IsRefusedAsBusy_UntilTheIndexIsBuiltAgain(string cause, string reason)
    {
        Silo silo = await _application.ReadyAsync(ByMail);
        silo.Indexes.Store.Planner.UniqueGate!.LongestWait = TimeSpan.Zero;
        await silo.PutAsync("ann", new() { Mail = "a@x" });
        await silo.PutAsync("cid", new() { Mail = "c@x" });

        // The writing silo does not see these changes of the catalog.
        if (cause == "rebuilt") await _application.Start(ByMail).States.RebuildIndexAsync(ByMail);
        else await CatalogStore.BeginRestoreAsync(node.Clerk, default);
        try
        {
            if (cause == "restored") await CatalogStore.EndRestoreAsync(node.Clerk, default);
            await AssertBusyAsync(silo, "bob", "a@x", reason);
            await AssertBusyAsync(silo, "cid", "a@x", reason);

            // These writes take no value.
            await silo.PutAsync("ann", new() { Mail = "a@x", Age = 1 });
            await silo.PutAsync("cid", new());
            await silo.PutAsync("dan", new());
        }
        finally
        {
            if (cause == "restoring") await CatalogStore.EndRestoreAsync(node.Clerk, default);
        }

        await silo.WorkAsync();
        await AssertTakenAsync(silo, "a@x", owner: "ann");
        await silo.PutAsync("bob", new() { Mail = "c@x" });
    }

    [Fact]
    public async Task NewValue_WaitsForARunningBuild()
    {
        await _application.Start().PutAsync("ann", new() { Mail = "a@x" });
        Silo silo = _application.Start(ByMail);
        silo.Indexes.Store.Planner.UniqueGate!.LongestWait = TimeSpan.Zero;
        Task? waiting = null;
        ObservedClerk clerk = new(node.Clerk);
        clerk.Calling = async (_, key) =>
        {
            if (waiting is not null || !key.Contains("/ann}", StringComparison.Ordinal)) return Loss.None;
            await AssertBusyAsync(silo, "bob", "a@x", "being built");
            silo.Indexes.Store.Planner.UniqueGate.LongestWait = Eventually.Timeout;
            waiting = AssertTakenAsync(silo, "a@x", owner: "ann");
            return Loss.None;
        };
        await new Silo(_application, clerk, new(), ByMail).WorkAsync();
        await waiting!;
    }

    [Fact]
    public async Task Value_OfAnImportedState_IsTakenAtOnce()
    {
        Silo silo = await _application.ReadyAsync(ByMail), importer = _application.Start();
        await silo.PutAsync("eve", new() { Mail = "e@x" });
        for (int i = 0; i < 4; i++)
        {
            await importer.PutAsync($"u{i}", new() { Mail = $"{i}@x" });
            await AssertTakenAsync(silo, $"{i}@x", owner: $"u{i}");
        }
    }

    [Fact]
    public async Task NewValue_IsRefusedAsBusy_WhileALargeImportIsPending()
    {
        Silo silo = await _application.ReadyAsync(ByMail), importer = _application.Start();
        silo.Indexes.Store.Planner.UniqueGate!.LongestWait = TimeSpan.Zero;
        await Parallel.ForAsync(0, 1001, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (i, _) =>
            await importer.PutAsync($"u{i}", new() { Mail = $"{i}@x" }));
        await AssertBusyAsync(silo, "bob", "7@x", "from an import");
        await silo.WorkAsync();
        await AssertTakenAsync(silo, "7@x", owner: "u7");
    }

    [Fact]
    public async Task NewValue_IsRefusedAsBusy_WhileAStateCannotBeIndexed_ButThatStateCanBeCorrected()
    {
        GrainIndex<User, string> ofAdults =
            new("adult", "user", State, static user => user.Age < 0 ? throw new FormatException() : [user.Mail]) { IsUnique = true };
        await _application.Start().PutAsync("ann", new() { Mail = "a@x", Age = -1 });
        Silo silo = await _application.ReadyAsync(ofAdults);
        silo.Indexes.Store.Planner.UniqueGate!.LongestWait = TimeSpan.Zero;
        await AssertBusyAsync(silo, "bob", "a@x", "/ann}/user cannot be indexed");
        await silo.PutAsync("ann", new() { Mail = "a@x" });
        await AssertTakenAsync(silo, "a@x", owner: "ann");
    }

    [Fact]
    public async Task NewValue_IsWritten_BesideAVersionWithoutIndexes()
    {
        Silo silo = _application.Start(ByMail);
        silo.Obstacle = new("An old silo runs.", IsWriter: true);
        Assert.NotNull((await silo.PutAsync("ann", new() { Mail = "a@x" })).ETag);
    }

    private static async Task AssertBusyAsync(Silo silo, string key, string mail, string reason)
    {
        var error = await Assert.ThrowsAsync<QuorleansStorageException>(() => silo.PutAsync(key, new() { Mail = mail }));
        Assert.Equal((ClerkError.Busy, OperationOutcome.DidNotHappen), (error.Error, error.Outcome));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    private static async Task AssertTakenAsync(Silo silo, string mail, string owner) =>
        Assert.Equal(Id(owner), (await Assert.ThrowsAsync<UniqueIndexException>(() => silo.PutAsync("bob", new() { Mail = mail }))).Owner);
}

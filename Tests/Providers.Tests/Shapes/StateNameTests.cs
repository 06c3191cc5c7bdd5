using System.Text.RegularExpressions;
using Orleans.EventSourcing.LogStorage;
using Orleans.Storage;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>The names of journals and transactional states. The facet has the properties of Orleans' attribute.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class StateNameTests(OneNode node) : IDisposable
{
    private const string First = """
        [GenerateSerializer] class S { [Id(0), Newtonsoft.Json.JsonIgnore] public int Cache; }
        class Facet(string name) : Attribute, IFacetMetadata { public string StateName => name; public string StorageName => null; }
        [GrainType("ledger"), Orleans.Providers.LogConsistencyProvider(ProviderName = "Log")]
        class LedgerGrain([Facet("limit")] IList<int> limit) : Orleans.EventSourcing.JournaledGrain<S, string>;
        """;

    private static readonly GrainId Ledger = GrainId.Create("ledger", "1");
    private static readonly string Text = Compiler.Fixture("classes-0.9.txt").ReplaceLineEndings("\n");
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Fact]
    public void Files_OfBothFormats_DescribeTheirBuild()
    {
        Build build = _builds.Compile(First);
        string earlier = Regex.Replace(Text, "(format|  journal|  transaction) .*\n|; not stored", "");
        Assert.Empty(build.Verify(Text));
        Assert.Contains("earlier format", build.Verify(earlier));
        Assert.Equal(Text, build.Accept(earlier));
    }

    [Theory]
    [InlineData("LedgerGrain", "BookGrain", "[JournalName(\"LedgerGrain\")]", true)]
    [InlineData("LedgerGrain", "BookGrain", "[JournalName(\"LedgerGrain\")]", false)]
    [InlineData("\"Log\"", "\"Snapshot\"", "log-consistency provider", true)]
    [InlineData("\"limit\"", "\"credit\"", "limit", true)]
    public async Task AbandonedState_IsNamedByTheTest_TheCheck_AndTheStart(string before, string after, string advice, bool isRecorded)
    {
        Build first = await _builds.DeployAsync(First);
        await AppendAsync(first.Storage, "LedgerGrain", "a");
        await first.Storage.WriteStateAsync("limit", Ledger, new GrainState<int>(1));
        await AssertSilentAsync(first);
        if (!isRecorded) await node.Clerk.DeleteAsync(ShapeCatalog.KeyOf(_builds.Scope, new GrainShape("ledger", default, [])));

        Build next = await _builds.DeployAsync(First.Replace(before, after, StringComparison.Ordinal));
        await ShapeService.LogAbandonedAsync(next.Services, "Default", default);

        Assert.Contains(advice, Assert.Throws<InvalidOperationException>(() => next.Accept(Text)).Message);
        Assert.Contains(advice, Assert.Single((await next.CheckAsync()).Problems).Message);
        Assert.Contains(advice, Assert.Single(next.Messages));
    }

    [Fact]
    public async Task JournalName_KeepsTheEvents_InBothDirections_AndInAMigration()
    {
        Build first = await _builds.DeployAsync(First);
        Build next = await _builds.DeployAsync(
            First.Replace("class LedgerGrain", "[JournalName(\"LedgerGrain\")] class BookGrain", StringComparison.Ordinal));
        await AppendAsync(first.Storage, "LedgerGrain", "a");
        Assert.Equal("ab", await AppendAsync(next.Storage, "BookGrain", "b"));
        await AssertSilentAsync(next);

        QuorleansGrainStorageOptions options = new() { KeyPrefix = "new", MigrateFrom = "Default", MirrorWrites = true };
        using QuorleansGrainStorageProvider migrating = new("new", options, next.Services);
        Assert.Equal("abc", await AppendAsync(migrating, "BookGrain", "c"));
        Assert.Equal("abcd", await AppendAsync(first.Storage, "LedgerGrain", "d"));
    }

    [Fact]
    public async Task NameFromRunTime_IsReportedByTheFirstRead()
    {
        Build build = await _builds.DeployAsync(First);
        await AppendAsync(build.Storage, "chosen", "a");
        Assert.Empty(build.Messages);
        await AppendAsync(build.Storage, "changed", "b");
        Assert.Contains("empty journal 'changed', although it has one named 'chosen'", Assert.Single(build.Messages));
    }

    private static async Task AssertSilentAsync(Build build)
    {
        await ShapeService.LogAbandonedAsync(build.Services, "Default", default);
        Assert.Empty(build.Messages);
        Assert.Empty(build.Verify(Text));
        Assert.Empty((await build.CheckAsync()).Problems);
    }

    private static async Task<string> AppendAsync(IGrainStorage storage, string name, string entry)
    {
        LogStateWithMetaDataAndETag<string> journal = new();
        await storage.ReadStateAsync(name, Ledger, journal);
        journal.StateAndMetaData.Log.Add(entry);
        await storage.WriteStateAsync(name, Ledger, journal);
        return string.Concat(journal.StateAndMetaData.Log);
    }
}

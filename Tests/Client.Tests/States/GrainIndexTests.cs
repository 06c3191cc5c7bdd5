using Quorleans.Providers;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests.States;

/// <summary>The console's writes on states that an application indexes.</summary>
[Slow]
public sealed class GrainIndexTests(GrainApplicationTests.Application app) : IClassFixture<GrainApplicationTests.Application>
{
    internal static readonly GrainIndex<Dictionary<string, int>, int> ByTea = new("tea", "pot", "items", static items => items.Values);

    [Fact]
    public async Task PutDeleteAndRestore_KeepTheIndexRight()
    {
        await ReadyAsync();
        string backup = app.PathOf("pots.qbackup");
        string? etag = (await app.WriteAsync(GrainId.Create("pot", "ann"), 1)).ETag;
        (await app.RunAsync("backup", backup)).Succeeds();

        (await app.RunAsync("grains", "put", "pot", "ann", """{"Tea":2}""", "--etag", etag!)).Succeeds();
        Assert.Equal(("", "ann"), (await FindAsync(1), await FindAsync(2)));
        (await app.RunAsync("restore", backup, "--grain", "pot/ann", "--overwrite")).Succeeds();
        Assert.Equal(("ann", ""), (await FindAsync(1), await FindAsync(2)));
        (await app.RunAsync("grains", "delete", "pot", "ann", "--force")).Succeeds();
        Assert.Equal("", await FindAsync(1));

        await app.WriteAsync(GrainId.Create("pot", "bob"), 1);
        (await app.RunAsync("restore", backup, "--overwrite")).Succeeds();
        await ReadyAsync();
        Assert.Equal("ann bob", await FindAsync(1));
    }

    [Fact]
    public async Task Import_UpdatesItsOwnCopy_AlsoAfterItWasIndexed()
    {
        await ReadyAsync();
        string file = app.PathOf("pots.jsonl"), exported = app.PathOf("exported.jsonl");
        await app.WriteAsync(GrainId.Create("pot", "source"), 10);
        (await app.RunAsync("grains", "export", exported)).Succeeds();
        string[] lines = await File.ReadAllLinesAsync(exported);
        foreach ((int tea, string century) in new[] { (11, "21"), (12, "22") })
        {
            await File.WriteAllLinesAsync(file, lines.Select(line => line.Replace("\"source\"", "\"copy\"")
                .Replace("\"Tea\":10", $"\"Tea\":{tea}").Replace("\"time\":\"20", $"\"time\":\"{century}")));
            (await app.RunAsync("grains", "import", file)).Succeeds();
            Assert.Equal("copy", await FindAsync(tea));
            string? imported = await ETagAsync();
            await app.States.RebuildIndexAsync(ByTea);
            await ReadyAsync();
            Assert.NotEqual(imported, await ETagAsync());
        }

        async Task<string?> ETagAsync() =>
            (await app.States.ReadAsync<Dictionary<string, int>>(GrainId.Create("pot", "copy"), "items"))?.ETag;
    }

    private Task<TimeSpan> ReadyAsync() =>
        Eventually.Holds("the index is ready", async () => (await app.States.GetIndexStatusAsync(ByTea)).IsReady,
            Expected.Of<QuorleansStorageException>);

    private async Task<string> FindAsync(int tea) =>
        string.Join(' ', (await app.States.FindAsync(ByTea, tea)).Items.Select(static grain => grain.Key.ToString()));
}

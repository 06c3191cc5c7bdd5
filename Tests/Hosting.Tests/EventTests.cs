using System.Text.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The events and the history of three processes of a web application, with a secret.</summary>
public sealed class EventTests
{
    [Fact, Slow]
    public async Task LoadAndFailures_AreVisible_WithoutAMajority_AndAfterARestartOfAll()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        string secret = ClusterSecret.Create();
        string secretFile = Path.Combine(folder.Path, "secret");
        PrivateFiles.Write(secretFile, System.Text.Encoding.UTF8.GetBytes(secret));
        await using GuestCluster cluster = new(folder.Path) { Settings = [$"Orleans:Quorleans:Secret={secret}"] };
        await cluster.StartAsync(0, 1, 2);
        await Eventually.Holds("the written shard is hot", async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => cluster[0].TryMarkAsync("hot", "x")));
            return await cluster[0].TryGetAsync("/quorleans/status.json") is { } json
                && Parse<JsonElement>(json).GetProperty("shardMap").Deserialize<ShardOverview[]>(JsonSerializerOptions.Web)!
                    .Any(static shard => shard is { IsHot: true, Keys: > 0, Bytes: > 0 });
        });
        await ShowsAsync<ClusterHistory>("history.json?minutes=10", static history => history.WritesPerSecond.Max() > 0);

        await cluster.KillAsync(2);
        await cluster.KillAsync(1);
        await ShowsAsync<EventList>("events.json", static list =>
            list.Missing is ["n2", "n3"] && list.Events.Any(static change => change is { Kind: "no-leader", Group: "g1" }));
        (_, string printed, string notes) = await Cli.RunAsync(cluster.GatewayOf(0), "events", "--secret-file", secretFile);
        Assert.Matches("(?s)Group g1 has no leader.*no list from n2, n3", printed + notes);

        await cluster.KillAsync(0);
        await cluster.StartAsync(0, 1, 2);
        await ShowsAsync<EventList>("events.json", static list => list.Events.SkipWhile(static change => change.Kind != "no-leader")
            .Count(static change => change is { Kind: "node-start", Level: "warning", DurationMs: > 0 }) == 3);
        await ShowsAsync<ClusterHistory>("history.json?minutes=10", static history =>
            history.Outages.Any(static outage => outage.State == "off") && history.WritesPerSecond.Max() > 0);

        Task ShowsAsync<T>(string route, Func<T, bool> isExpected) => Eventually.Holds($"{route} is as expected", async () =>
        {
            string? json = await cluster[0].TryGetAsync($"/quorleans/{route}");
            return json is not null && isExpected(Parse<T>(json)) ? true : throw Eventually.NotYet(json);
        });
    }

    private static T Parse<T>(string json) => JsonSerializer.Deserialize<T>(json, JsonSerializerOptions.Web)!;
}

using System.Net;
using System.Text.Json;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary><c>doctor</c>, <c>status</c>, the page's data, <c>/readyz</c> and the log agree about a damaged cluster.</summary>
public sealed class AssessmentTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task AllViews_ShowTheLostVotes_OfANodeWithAnEmptyDisk()
    {
        const string lost = "n2 has an empty disk, and so no vote in members, ctl, g1";
        await using HostedCluster cluster = new(_data.Path);
        cluster.DisableAutopilot();
        await cluster.StartAsync("n1", "n2", "n3");
        await SaysAsync(cluster, 0, "n1 may stop", "doctor", "--may-stop", "n1");
        await cluster.StopAsync("n2");
        Directory.Delete(Path.Combine(_data.Path, "data", "n2"), recursive: true);
        await cluster.BeginAsync("n2");

        await Eventually.Holds("n2 says why it is not ready", async () =>
            await cluster.AskReadyAsync("n2") is { IsReady: false } answer && answer.Text.Contains(lost, StringComparison.Ordinal));
        await SaysAsync(cluster, 1, $"{lost}.\n         → Run node replace n2", "doctor");
        await SaysAsync(cluster, 0, lost, "status");
        await SaysAsync(cluster, 1, "Without n1, group g1 has 1 of the 2 votes that it needs", "doctor", "--may-stop", "n1");
        using HttpClient web = new(new SocketsHttpHandler { UseProxy = false });
        await Eventually.Holds("the page shows it", async () =>
        {
            using JsonDocument page = JsonDocument.Parse(await web.GetStringAsync(new Uri(cluster.Http("n3"), "/status.json")));
            return page.RootElement.GetProperty("alarms").EnumerateArray()
                .Any(static alarm => alarm.GetProperty("kind").GetString() == "no-vote");
        }, Expected.FailedRequest);

        await MayStopAsync(HttpStatusCode.ServiceUnavailable, "Without n1, group g1 has 1 of the 2 votes that it needs");
        ClientRun replaced = await cluster.ClientAsync("node", "replace", "n2");
        Assert.True(replaced.Status == 0, replaced.Error);
        await MayStopAsync(HttpStatusCode.OK, "n1 may stop");
        await SaysAsync(cluster, 0, "n1 may stop", "doctor", "--may-stop", "n1");
        await Eventually.Holds("n2 is ready", async () => (await cluster.AskReadyAsync("n2")).IsReady);

        Task MayStopAsync(HttpStatusCode status, string text) => Eventually.Holds($"/may-stop says: {text}", async () =>
        {
            using HttpResponseMessage answer = await web.GetAsync(new Uri(cluster.Http("n1"), "/may-stop"));
            return answer.StatusCode == status && (await answer.Content.ReadAsStringAsync()).Contains(text, StringComparison.Ordinal);
        });
    }

    [Fact, Slow]
    public async Task AllViews_NameEveryGroup_WithoutAMajority()
    {
        await using ClusterProcesses cluster = new(_data.Path);
        await cluster.StartAsync("n1", "n2", "n3");
        await cluster.StopAsync("n3");
        await cluster.StopAsync("n2");

        await Eventually.Holds("n1 logs why it is not ready", () => cluster["n1"].Error.Split('\n').Any(static line =>
            line.Contains("Node n1 has not been ready", StringComparison.Ordinal)
            && line.Contains("ctl does not answer", StringComparison.Ordinal)
            && ((string[])["n1 (", "n2 (", "n3 ("]).All(node => line.Contains(node, StringComparison.Ordinal))));

        const string noLeader = "Group g1 has no leader, so its 64 shards are not served. It needs 2 of its 3 votes, and has 1.";
        ClientRun[] runs = await Task.WhenAll(cluster.ClientAsync("doctor"), cluster.ClientAsync("status"));
        Assert.Equal([1, 0], runs.Select(static run => run.Status));
        Assert.Contains(noLeader, runs[0].Output, StringComparison.Ordinal);
        Assert.Contains("Group g1 has no leader", runs[1].Output, StringComparison.Ordinal);
        Assert.DoesNotContain(runs, static run => run.Output.Contains("only one replica", StringComparison.Ordinal));
    }

    // A view rightly shows an election or a replica that still catches up, so this waits. A survey that misses a running node is a fault.
    private static Task<TimeSpan> SaysAsync(ClusterPlaces cluster, int status, string text, params string[] command) =>
        Eventually.Holds($"{string.Join(' ', command)} says '{text}'", async () =>
        {
            ClientRun run = await cluster.ClientAsync(command);
            Assert.DoesNotContain(Hosting.FailedCall.TooLate, run.Output + run.Error, StringComparison.Ordinal);
            return run.Status == status && run.Output.Contains(text, StringComparison.Ordinal) ? true : throw Eventually.NotYet($"{run}");
        });
}

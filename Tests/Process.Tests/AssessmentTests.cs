using System.Text.Json;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary><c>doctor</c>, <c>status</c>, the page's data, <c>/readyz</c> and the log agree about a damaged cluster.</summary>
public sealed class AssessmentTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [SlowFact]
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
        });

        await SaysAsync(cluster, 0, "", "node", "replace", "n2");
        await SaysAsync(cluster, 0, "n1 may stop", "doctor", "--may-stop", "n1");
        await Eventually.Holds("n2 is ready", async () => (await cluster.AskReadyAsync("n2")).IsReady);
    }

    [SlowFact]
    public async Task AllViews_NameEveryGroup_WithoutAMajority()
    {
        await using ClusterProcesses cluster = new(_data.Path);
        await cluster.StartAsync("n1", "n2", "n3");
        await cluster.StopAsync("n3");
        await cluster.StopAsync("n2");

        const string noLeader = "Group g1 has no leader, so its 64 shards are not served. It needs 2 of its 3 votes, and has 1.";
        Assert.DoesNotContain("only one replica", await SaysAsync(cluster, 1, noLeader, "doctor"), StringComparison.Ordinal);
        Assert.DoesNotContain(
            "only one replica", await SaysAsync(cluster, 0, "Group g1 has no leader", "status"), StringComparison.Ordinal);
        await Eventually.Holds("n1 logs why it is not ready", () => cluster["n1"].Error.Split('\n').Any(static line =>
            line.Contains("Node n1 has not been ready", StringComparison.Ordinal)
            && line.Contains("ctl does not answer", StringComparison.Ordinal)
            && ((string[])["n1 (", "n2 (", "n3 ("]).All(node => line.Contains(node, StringComparison.Ordinal))));
    }

    // A node of a busy machine may answer too late for one survey.
    private static async Task<string> SaysAsync(ClusterPlaces cluster, int status, string text, params string[] command)
    {
        ClientRun? run = null;
        await Eventually.Holds($"{string.Join(' ', command)} says '{text}'", async () =>
        {
            run = await cluster.ClientAsync(command);
            return run.Status == status && run.Output.Contains(text, StringComparison.Ordinal)
                ? true
                : throw new InvalidOperationException($"{run}");
        });
        return run!.Output;
    }
}

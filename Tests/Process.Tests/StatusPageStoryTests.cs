using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quorleans.Clerk;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>
/// Compares the status page in Chromium with the CLI, while three processes work, fail and recover.
/// <c>QUORLEANS_PICTURES=FOLDER</c> keeps the pictures of each situation.
/// </summary>
public sealed class StatusPageStoryTests : IAsyncDisposable
{
    private const string Markup = "<img src=x onerror=document.title=1>";
    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly ClusterProcesses _cluster;
    private StatusScreen _screen = null!;

    public StatusPageStoryTests() => _cluster = new ClusterProcesses(_data.Path) { Arguments = ["--browser"] };

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _data.Dispose();
    }

    [Fact, Slow]
    public async Task Page_AgreesWithTheCli_InEachSituation()
    {
        await using Browser page = await Browser.OpenAsync(new Uri("about:blank"), Path.Combine(_data.Path, "browser"));
        _screen = new StatusScreen(page, Environment.GetEnvironmentVariable("QUORLEANS_PICTURES"));
        _cluster.DisableAutopilot();
        await _cluster.StartAsync("n1", "n2", "n3");
        await page.GoAsync(_cluster.Http("n1"));
        await page.EvaluateAsync(
            "window.faults = []; onerror = text => faults.push(text); onunhandledrejection = e => faults.push(e.reason.stack); 1");

        await HealthyAsync();
        await ShardMoveAsync();
        await JobAsync();
        await FailoverAsync();
        await LostMajorityAsync();
        await CatchUpAsync();
        Assert.Equal("", await page.EvaluateAsync("faults.join()"));
        Assert.Equal("true", await page.EvaluateAsync("performance.getEntriesByType('resource').every(e => e.name.startsWith(origin))"));
        await RecoveredAsync();
        string shard = await AddGroupOnLastNodeAsync();
        await OwnNodeDiesAsync();
        await WaitingMoveAsync(shard);
    }

    private static string Values(JsonNode line, params string[] members) =>
        string.Join(' ', members.Select(member => line[member]?.ToString() ?? "–"));

    private async Task HealthyAsync()
    {
        await using TestClient client = await TestClient.ConnectAsync(_cluster);
        await Task.WhenAll(Enumerable.Range(0, 500).Select(i => client.Clerk.PutAsync($"{Markup}{i}", Markup)));
        await _screen.ShowsAsync("#tolerance", "1 node may fail.");
        await Eventually.Holds("doctor says the same", async () =>
            (await _cluster.ClientAsync("doctor")).Output.Contains("1 node may fail", StringComparison.Ordinal));
        await OverviewAgreesAsync();
        await Eventually.Holds("each figure has its heading's unit", async () =>
            (await _screen.RowsAsync("Nodes", "Version", "Uptime", "Disk sync", "Memory", "Disk space")).All(static row =>
                Regex.IsMatch(row, @"^\d+\.\d+\S+ [\d. min]+ s [\d.]+ [µm]?s [\d.]+ [MG]iB .*B free of .*B$")));
        await _screen.LookAsync("healthy");
        string browser = await _screen.Page.EvaluateAsync("fetch('/browser').then(page => page.text())");
        Assert.Contains("<h1>Keys</h1>", browser, StringComparison.Ordinal);

        await _screen.FollowAsync("n2");
        await _screen.AgreesAsync("Replicas", ["Group", "Role", "Term"], async () => (await LinesAsync("status"))
            .Where(static line => Values(line, "node") == "n2").Select(static line => Values(line, "group", "role", "term")));
        await Eventually.Holds("n2 shows its memory", async () => Regex.IsMatch(await _screen.FactAsync("Memory"), "[MG]iB$"));
        await _screen.LookAsync("node");
    }

    private async Task ShardMoveAsync()
    {
        await _screen.FollowAsync("Shards");
        await RunAsync("join", "2", "n1,n2,n3");
        await _screen.ShowsAsync("#shards", "none on its way");
        await _screen.AgreesAsync("All shards", ["Shard", "Group", "Keys"], async () =>
            (await LinesAsync("shards")).Select(static line => Values(line, "shard", "owner", "keys")));
        Assert.Equal("32", await _screen.Page.EvaluateAsync("document.querySelectorAll('.shelf[data-key=g2] .shard').length"));
    }

    // The mapper fails once, and then waits until the page has shown it running.
    private async Task JobAsync()
    {
        string script = Path.Combine(_data.Path, "map.sh");
        await File.WriteAllTextAsync(script, $"""
            mkdir "$0.failed" 2>/dev/null && echo '{Markup}' >&2 && exit 1
            while [ -e "$0.failed" ] && [ ! -e "$0.go" ]; do sleep 0.1; done
            echo reporter:counter:mine,lines,2 >&2
            cat
            """);
        await RunAsync("mr", "submit", "--mapper", $"sh {script}", "--reducer", "cat", "--reducers", "1",
            "--input", _cluster.Config, "--output", Path.Combine(_data.Path, "out"));
        string id = Values(Assert.Single(await LinesAsync("mr", "list"))["spec"]!, "id");
        await _screen.FollowAsync("Jobs");
        await _screen.FollowAsync(id);
        await _screen.ShowsAsync("#attempts", "Running");
        await _screen.ShowsAsync("#attempts", Markup);
        Assert.Equal("0", await _screen.Page.EvaluateAsync("document.images.length"));
        Assert.Equal("map.sh", await _screen.FactAsync("Application"));
        Assert.True(await BrowserRefreshesAsync(id));

        await File.WriteAllTextAsync(script + ".go", "");
        await _screen.ShowsAsync(".facts", "Done");
        Assert.False(await BrowserRefreshesAsync(id));
        string logs = await RunAsync("mr", "logs", id);
        string[] attempts = await _screen.RowsAsync("Failed and repeated tasks", "Task", "Node", "State");
        string[] failed = attempts.First(static row => row.EndsWith(" Failed", StringComparison.Ordinal)).Split(' ');
        Assert.Contains($"== {failed[0]}/g1a1 on {failed[1]}", logs, StringComparison.Ordinal);
        await _screen.ShowsAsync($".lane[data-key={failed[1]}] .Failed", "✕");
        await _screen.ShowsAsync("#counters", "lines");
        int repeated = attempts.DistinctBy(static row => row.Split(' ')[0]).Count();
        Assert.Equal($"{repeated}", await _screen.FactAsync("Repeated tasks"));
        await _screen.LookAsync("job");
        await _screen.FollowAsync("Jobs");
        await _screen.AgreesAsync("MapReduce jobs", ["Job", "State", "Failed attempts"], async () =>
            (await LinesAsync("mr", "status", id)).Select(line => $"{id} {Values(line, "phase", "retries")}"));
    }

    private async Task FailoverAsync()
    {
        await _screen.FollowAsync("Raft");
        // An election may take the leadership away again before the page has looked.
        await Eventually.Holds("the page shows that n3 leads g1", async () =>
            (await _cluster.ClientAsync("transfer-leader", "g1", "n3")).Status == 0 && await _screen.FactAsync("Leader") == "n3");
        await _cluster.KillAsync("n3");
        await RunAsync("put", "after", "the failover");
        await GroupAgreesAsync();
        await Eventually.Holds("the replay has the election", async () => (await _screen.TextAsync("#replay")).Contains(
            $"{await _screen.FactAsync("Leader")} has won the election of term {await _screen.FactAsync("Term")}.",
            StringComparison.Ordinal));
        await _screen.ShowsAsync(".diagram:has(.link.down) .silent", "n3");
        await _screen.ShowsAsync("#tolerance", "The next node failure can cause an outage.");
        await _screen.LookAsync("failover");
    }

    private async Task LostMajorityAsync()
    {
        await _cluster.KillAsync("n2");
        await _screen.ShowsAsync("#summary", "The store is down");
        await _screen.ShowsAsync(".diagram", "Candidate");
        await GroupAgreesAsync();
        await _screen.LookAsync("election");
        await _screen.FollowAsync("Overview");
        await _screen.ShowsAsync("#alarms > li:first-child", "n2 and n3 have not answered");
        Assert.DoesNotContain("UTC", await _screen.TextAsync("#alarms"), StringComparison.Ordinal);
        ClientRun doctor = await _cluster.ClientAsync("doctor", "--timeout", "10");
        Assert.StartsWith("The store is down: n2 and n3 have not answered", doctor.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("no leader", await _screen.TextAsync("#alarms"), StringComparison.Ordinal);
        await _screen.ShowsAsync("#failures", "No leader in");
        await _screen.LookAsync("no-majority");
    }

    private async Task CatchUpAsync()
    {
        await _screen.FollowAsync("Raft");
        await _cluster.StartAsync("n2", "n3");
        await _screen.ShowsAsync("#replay", "n3 has caught up.");
        await GroupAgreesAsync();
        await _screen.LookAsync("catch-up");
        await _screen.Page.EvaluateAsync("""
            [...document.querySelectorAll('#replay li')].find(e => e.innerText.includes('n3 does not')).querySelector('button').click()
            """);
        Assert.Contains("n3 Unreachable", await _screen.RowsAsync("Replicas of g1", "Node", "State"));
    }

    // This page is new, and its node was down during the outage.
    private async Task RecoveredAsync()
    {
        await _screen.Page.GoAsync(_cluster.Http("n3"));
        await _screen.ShowsAsync("#tolerance", "1 node may fail. An outage ended");
        await OverviewAgreesAsync();
        await _screen.LookAsync("recovered");
        await _screen.FollowAsync("Events");
        await _screen.AgreesAsync("Events", ["Kind", "Event"], async () =>
            (await LinesAsync("events", "--limit", "500")).Select(static line => Values(line, "kind", "text")));
        foreach (string failure in (string[])["n2 was down", "n3 was down", "No leader in"]) await _screen.ShowsAsync("#failures", failure);

        JsonNode longest = (await LinesAsync("events", "--limit", "500"))
            .Where(static line => Values(line, "kind") == "leader").MaxBy(static line => (long?)line["durationMs"])!;
        string[] rows = await _screen.RowsAsync("Failures", "Duration", "Failure");
        double shown = rows.Where(static row => row.Contains("No leader", StringComparison.Ordinal)).Max(SecondsOf);
        Assert.True(shown + 1 >= (long)longest["durationMs"]! / 1e3, $"The page shows {shown} s for {longest}");
        await _screen.LookAsync("events");

        static double SecondsOf(string row) => row.Split(' ') is [var minutes, "min", var seconds, ..]
            ? (60 * SecondsOf(minutes)) + SecondsOf(seconds)
            : double.Parse(row.Split(' ')[0], CultureInfo.InvariantCulture);
    }

    private async Task OwnNodeDiesAsync()
    {
        await _screen.FollowAsync("Overview");
        await _cluster.KillAsync("n3");
        await _screen.ShowsAsync("#summary", "This node does not answer");
        await _screen.ShowsAsync("#tolerance", " s old.");
        Assert.Equal("grayscale(1)", await _screen.Page.EvaluateAsync("getComputedStyle(document.querySelector('#data')).filter"));
        await _screen.LookAsync("stale");
        await _screen.Page.LeaveAsync(() => _screen.Page.EvaluateAsync("setTimeout(() => document.querySelector('#tolerance a').click())"));
        await _screen.ShowsAsync("#alarms", "n3");
    }

    /// <returns>A shard that stays in g1.</returns>
    private async Task<string> AddGroupOnLastNodeAsync()
    {
        await RunAsync("join", "3", "n3");
        JsonNode[] shards = await LinesAsync("shards");
        return Values(shards.First(static line => Values(line, "owner") == "g1"), "shard");
    }

    // A move can begin and end between two of the page's requests. This one lasts, because the only node of g3 is down.
    private async Task WaitingMoveAsync(string shard)
    {
        await _screen.FollowAsync("Shards");
        await RunAsync("move", shard, "3", "--no-wait");
        await _screen.ShowsAsync($".shard.leaving[data-key=\"{shard}\"]", "→g3");
        await _screen.ShowsAsync("#shards", "1 on its way");
        await _screen.LookAsync("move");
    }

    private async Task OverviewAgreesAsync()
    {
        await _screen.AgreesAsync("Nodes", ["Node", "State"], async () =>
            (await LinesAsync("node", "list")).Select(static line => Values(line, "node", "state")));
        await _screen.AgreesAsync("Raft groups", ["Group", "Leader", "Term"], async () => (await LinesAsync("status"))
            .Where(static line => Values(line, "role") == "Leader").Select(static line => Values(line, "group", "node", "term")));
    }

    private Task GroupAgreesAsync() => _screen.AgreesAsync(
        "Replicas of g1", ["Node", "Role", "Term", "Snapshot", "First index", "Last index", "Commit index", "Applied"],
        async () =>
            from line in await LinesAsync("status", "--timeout", "10")
            where Values(line, "group") == "g1"
            select Values(line, "node", "role", "term", "snapshotIndex", "firstIndex", "lastIndex", "commitIndex", "appliedIndex"));

    private async Task<bool> BrowserRefreshesAsync(string job) =>
        await _screen.Page.EvaluateAsync($"fetch('/browser?view=job&id={job}').then(page => page.headers.has('Refresh'))") == "true";

    private async Task<JsonNode[]> LinesAsync(params string[] command)
    {
        string output = await RunAsync([.. command, "--json"]);
        return [.. output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!)];
    }

    // A failure ends the test, unless it is within a condition that is polled.
    private async Task<string> RunAsync(params string[] command)
    {
        ClientRun run = await _cluster.ClientAsync(command);
        return run.Status == 0 ? run.Output : throw Eventually.NotYet($"{string.Join(' ', command)}: {run}");
    }
}

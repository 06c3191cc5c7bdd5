using System.Globalization;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>The status page's layout in a browser. With <c>QUORLEANS_PICTURES=FOLDER</c> it is also photographed.</summary>
public sealed class StatusPageTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task Columns_KeepTheirWords_WhenAJobsErrorsAreOpened()
    {
        await using HostedCluster cluster = new(_data.Path, nodes: 1);
        await cluster.StartAsync("n1");
        // The job fails on the cluster, with a path that is wider than the page and has no place to break.
        string folder = Directory.CreateDirectory(Path.Combine(_data.Path, new string('x', 200))).FullName;
        string input = Path.Combine(folder, "in.json");
        await File.WriteAllTextAsync(input, "{\"a\":\n", TestContext.Current.CancellationToken);
        await SucceedsAsync(
            cluster, "mr", "submit", "--app", "wordcount", "--format", "json", "--input", input, "--output", folder + "-out");
        await using Browser page = await Browser.OpenAsync(cluster.Http("n1"), Path.Combine(_data.Path, "browser"));
        await page.EvaluateAsync(Until("document.querySelector('#jobs details') && document.querySelector('#jobs .state.bad')"));
        await page.EvaluateAsync("document.querySelector('#jobs summary').click()");
        Assert.Contains(
            folder, await page.EvaluateAsync("document.querySelector('#jobs details[open] pre').innerText"), StringComparison.Ordinal);

        // Lists the words outside of the errors that are drawn in more than one line.
        const string brokenWords = """
            [...document.querySelectorAll('#jobs-table th, #jobs td, #jobs span, #jobs summary')]
              .flatMap(element => [...element.childNodes].filter(node => node.nodeType === Node.TEXT_NODE))
              .flatMap(text => [...text.data.matchAll(/\w+/g)].filter(word => {
                const range = new Range();
                range.setStart(text, word.index);
                range.setEnd(text, word.index + word[0].length);
                return range.getClientRects().length > 1;
              }).map(word => word[0])).join(' ')
            """;
        foreach (int width in (int[])[1200, 800, 390])
        {
            await page.SavePictureAsync(Picture(string.Create(CultureInfo.InvariantCulture, $"errors-{width}")), width, isDark: false);
            Assert.Equal("", await page.EvaluateAsync(brokenWords));
            Assert.Equal("true", await page.EvaluateAsync("document.documentElement.scrollWidth <= document.documentElement.clientWidth"));
        }
    }

    [Fact, Slow]
    public async Task Overview_PrefersOutagesToLongerAlarms_AndShowsCommandsAsCode()
    {
        await using HostedCluster cluster = new(_data.Path, nodes: 1);
        await cluster.StartAsync("n1");
        await using Browser page = await Browser.OpenAsync(cluster.Http("n1"), Path.Combine(_data.Path, "browser"));
        await page.EvaluateAsync(Until("document.querySelector('#tolerance')"));
        Assert.Equal("new,current", await page.EvaluateAsync("""
            mostImportant([
              { key: 'new', fromMs: 90, toMs: 91 }, { key: 'old', fromMs: 50, toMs: 60 },
              { key: 'alarm', alarm: 'lag', fromMs: 10, toMs: 99 }, { key: 'current', fromMs: 0, toMs: Infinity },
            ], 2).map(failure => failure.key).join()
            """));
        Assert.Equal("autopilot resume", await page.EvaluateAsync("""
            autopilotCard({ detail: 'Run `autopilot resume`.', warnings: [], steps: [], waits: [], recent: [], departed: [] })
              .querySelector('code').textContent
            """));
    }

    private string Picture(string name) => Path.Combine(Environment.GetEnvironmentVariable("QUORLEANS_PICTURES") ?? _data.Path, name + ".png");

    // Resolves when the condition is true. It fails with the page's text, before the browser's own limit.
    private static string Until(string condition) =>
        $"new Promise((done, fail) => {{ const begin = performance.now(); const look = () => {condition} ? done(1) "
        + ": performance.now() - begin > 150000 ? fail(new Error(document.body.innerText)) : setTimeout(look, 20); look(); })";

    private static async Task SucceedsAsync(HostedCluster cluster, params string[] arguments)
    {
        ClientRun run = await cluster.ClientAsync(arguments);
        Assert.True(run.Status == 0, $"{string.Join(' ', arguments)}: {run.Output}{run.Error}");
    }
}

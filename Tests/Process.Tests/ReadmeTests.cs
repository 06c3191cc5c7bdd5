using System.Text.RegularExpressions;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Types the README's session into the console, and opens its URLs, on a process of the server.</summary>
public sealed partial class ReadmeTests
{
    [Fact]
    public async Task Session_KeepsItsKey_WhenTheLeaderStops()
    {
        string readme = await File.ReadAllTextAsync(Path.GetFullPath("../../README.md", Programs.SiloProject));
        using TestDirectory data = TestDirectory.OnDisk();
        await using SiloProcess silo = await SiloProcess.StartAsync(new SiloSetup(data.Path) { Dashboard = true });

        MatchCollection steps = Step().Matches(readme.ReplaceLineEndings("\n"));
        Assert.Equal(["put", "locate", "node", "get", "node"], steps.Select(static step => step.Groups["typed"].Value.Split(' ')[0]));
        string leader = "";
        foreach (Match step in steps)
        {
            string typed = Node().Replace(step.Groups["typed"].Value, leader);
            ClientRun run = await ClientProcess.RunScriptAsync(silo.Setup, typed + "\n");
            Assert.True(run.Status == 0, $"{typed}: {run}");
            if (Node().Match(run.Output) is { Success: true } named) leader = named.Value;
            if (step.Groups["shown"] is { Success: true } shown) Assert.Equal(Node().Replace(shown.Value, leader), run.Output.TrimEnd());
        }

        using HttpClient web = new(new SocketsHttpHandler { UseProxy = false });
        string[] paths = [.. Url().Matches(readme).Select(static url => url.Groups[1].Value)];
        Assert.Equal(2, paths.Length);
        foreach (string path in paths)
            Assert.Contains("<html", await web.GetStringAsync(new Uri(silo.Setup.Http, path)), StringComparison.Ordinal);
    }

    [GeneratedRegex(@"quorleans> (?<typed>.*)\n(?<shown>(?!quorleans>|```).+)?")]
    private static partial Regex Step();

    [GeneratedRegex(@"(?<=(leader|stop|start) )n\d")]
    private static partial Regex Node();

    [GeneratedRegex(@"<http://127\.0\.0\.1:8080(/\w*)>")]
    private static partial Regex Url();
}

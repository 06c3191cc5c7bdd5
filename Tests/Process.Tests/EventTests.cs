using System.Text.RegularExpressions;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>The server's log, <c>events</c> and <c>doctor</c> while processes die.</summary>
public sealed class EventTests
{
    [Fact, Slow]
    public async Task LostLeaderAndMajority_AreToldBriefly_AlsoByANodeThatRestartsAlone()
    {
        using TestDirectory data = TestDirectory.OnDisk();
        await using ClusterProcesses cluster = new(data.Path);
        cluster.UseSecret();
        cluster.DisableAutopilot();
        await cluster.StartAsync("n1", "n2", "n3");
        await SaysAsync("n3 leads g1", "transfer-leader", "g1", "n3");
        int before = cluster["n1"].Error.Length;

        await cluster.KillAsync("n3");
        await LogsAsync("Node n3 does not answer");
        await LogsAsync(@"n[12] leads g1 in term \d+ in place of n3, after .+ without a leader");
        await cluster.KillAsync("n2");
        await LogsAsync("Group g1 has no leader");
        await SaysAsync(@"(?s)^(?!.*Exception)The store is down: n2 and n3 have not answered since [^.]+\. Start one of them", "doctor");
        Assert.Equal(1, (await cluster.ClientAsync("put", "a", "1", "--timeout", "3")).Status);
        string log = cluster["n1"].Error[before..];
        Assert.True(log.Split('\n').Length <= 24 && !log.Contains(" at Orleans.", StringComparison.Ordinal), log);

        await cluster.KillAsync("n1");
        await cluster.BeginAsync("n1");
        await SaysAsync("(?s)Node n3 does not answer.*Group g1 has no leader.*Node n1 starts .* without a recorded stop", "events");

        Task LogsAsync(string pattern) => Eventually.Holds($"n1 logs '{pattern}'", () => Matches(cluster["n1"].Error, pattern));

        Task SaysAsync(string pattern, params string[] command) =>
            Eventually.Holds($"{command[0]} says '{pattern}'", async () => Matches((await cluster.ClientAsync(command)).Output, pattern));
    }

    private static bool Matches(string text, string pattern) => Regex.IsMatch(text, pattern) ? true : throw Eventually.NotYet(text);
}

using System.Text.RegularExpressions;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

/// <summary>Jobs in an application whose running silos lack the option <c>MapReduce</c>.</summary>
[Slow]
public sealed class JobWithoutTrackerTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Job_IsRefused_IfNoNodeHasTheOption_AndWaitsWithItsReason_IfANodeIsDown()
    {
        await using GatewayCluster cluster = new() { RunsTasks = false };
        await cluster.StartAsync(Hosts.Application, Cancel);
        string input = Path.Combine(cluster.Folder, "input"), text = "";
        await File.WriteAllTextAsync(input, "one word\n", Cancel);
        int jobs = 0;

        Assert.Equal(ExitCode.Error, await SubmitAsync());
        Assert.Contains("silos lack the option MapReduce", text, StringComparison.Ordinal);

        int port = Ports.FindRun(4);
        await cluster.SucceedAsync(
            FormattableString.Invariant($"node add n9 --silo {port} --gateway {port + 1} --http-port {port + 2} --peer {port + 3}"));
        Assert.True(await SubmitAsync() == ExitCode.Ok, text);
        string job = Regex.Match(text, "[0-9]{8}-[0-9]{6}-[0-9a-f]+").Value;
        await Eventually.Holds("its status names the option", async () =>
            (await cluster.RunAsync($"mr status {job}")).Text.Contains("new MapReduceOptions()", StringComparison.Ordinal));

        async Task<int> SubmitAsync()
        {
            string output = Path.Combine(cluster.Folder, FormattableString.Invariant($"output{++jobs}"));
            (int status, text) = await cluster.RunAsync($"mr submit --app wordcount --input {input} --output {output}");
            return status;
        }
    }
}

using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Client.Tests.States;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

/// <summary><c>recover</c> and <c>doctor</c> for a node of this machine.</summary>
[Slow]
public sealed class LocalNodeTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ApplicationsNode_IsCheckedAndRecovered_ByItsDataDirectory()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        string data = Path.Combine(folder.Path, "quorleans"), config = Path.Combine(folder.Path, "names.json");
        await File.WriteAllTextAsync(
            config, """{ "data": "quorleans", "nodes": [{ "name": "n1" }, { "name": "n2" }, { "name": "n3" }] }""", Cancel);
        (await RunAsync("recover", "--keep-survivors", "n1", "--data", data)).Fails(ExitCode.Usage, "has no node's data");
        await WithApplicationAsync(folder.Path, async clerk =>
        {
            await clerk.PutAsync("k", "kept", Cancel);
            (await RunAsync("recover", "--keep-survivors", "n1", "--data", data, "--yes")).Fails(ExitCode.Error, "in use");
        });

        string own = Path.Combine(data, "n1");
        foreach (string[] node in (string[][])[["--data", data], ["--data", own], ["--config", config, "--node", "n1"]])
        {
            Assert.Contains($"the disk of {own} has", (await RunAsync(["doctor", .. node])).Out, StringComparison.OrdinalIgnoreCase);
            Ran look = await RunAsync(["recover", "--keep-survivors", "n1", .. node]);
            Assert.Matches("g1 +n1 → n1(.|\n)*Nothing was changed", look.Out);
        }

        (await RunAsync("recover", "--keep-survivors", "n2", "--data", own, "--node", "n2")).Fails(ExitCode.Usage, "belongs to node n1");
        (await RunAsync("recover", "--keep-survivors", "n2", "--data", data)).Fails(ExitCode.Usage, "does not name n1");
        (await RunAsync("recover", "--keep-survivors", "n1", "--data", data, "--yes")).Succeeds();
        await WithApplicationAsync(
            folder.Path, static async clerk => Assert.Equal("kept"u8.ToArray(), (await clerk.GetAsync("k", Cancel)).Value.ToArray()));
    }

    [Fact]
    public async Task Doctor_ChecksTheMachineOfANode_ThatWasJustAdded()
    {
        await using GatewayCluster cluster = new();
        await cluster.StartAsync(Hosts.Process, Cancel);
        int port = Ports.FindRun(4);
        string config = Path.Combine(cluster.Folder, "cluster.json");
        (int status, string text) =
            await cluster.RunAsync($"node add n2 --silo {port} --gateway {port + 1} --http-port {port + 2} --peer {port + 3}");
        Assert.True(status == ExitCode.Ok, text);
        Ran added = await RunAsync("doctor", "--config", config, "--node", "n2", "--timeout", "120");
        Assert.Contains("the ports of n2 are free", added.Out + added.Error, StringComparison.Ordinal);
        (await RunAsync("doctor", "--config", config, "--node", "n3", "--timeout", "120")).Fails(ExitCode.Usage, "The nodes are n1, n2");
    }

    private static Task<Ran> RunAsync(params string[] args) => Ran.OfAsync(new FakeCluster(), args);

    private static async Task WithApplicationAsync(string folder, Func<IClerk, Task> use)
    {
        int port = Ports.FindRun(3);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = folder });
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1)
            .UseQuorleans(options => options.Port = port + 2));
        using IHost application = builder.Build();
        await application.StartAsync(Cancel);
        try
        {
            await use(application.Services.GetRequiredService<IClerk>());
        }
        finally
        {
            await application.StopAsync(CancellationToken.None);
        }
    }
}

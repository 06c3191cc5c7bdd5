using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Nodes whose address changes, and nodes that are known by a DNS name.</summary>
public sealed class MovedNodeTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact, Slow]
    public async Task ANodeAtAnotherAddress_IsFollowedByTheOthers_WhoseFilesStayAsTheyAre()
    {
        NodePlace[] places = NodePlace.OnLoopback(4);
        await using HostedCluster cluster = new(_data.Path, places[..3]);
        await cluster.StartAsync("n1", "n2", "n3");
        await cluster.StopAsync("n3");

        // Only the moved machine has a new file. The fourth place lends its ports.
        await using HostedCluster moved = new(
            Directory.CreateDirectory(Path.Combine(_data.Path, "moved")).FullName, [.. places[..2], places[2] with { FirstPort = places[3].FirstPort, Data = Path.Combine(_data.Path, "data", "n3") }]);
        await moved.StartAsync("n3");
        await cluster.KillAsync("n1", "n2");
        await cluster.StartAsync("n1", "n2");
        ClientRun list = await cluster.ClientAsync("node", "list");
        Assert.True(list.Output.Contains(FormattableString.Invariant($"127.0.0.1:{places[3].FirstPort + 1}"), StringComparison.Ordinal), list.Output);
        Assert.DoesNotContain("Down", list.Output, StringComparison.Ordinal);

        // The moved node is now needed for a majority of every group, also of the group that keeps the membership table.
        await cluster.KillAsync("n2");
        ClientRun put = await cluster.ClientAsync("put", "k", "v");
        Assert.True(put.Status == 0, put.Error);

        // All addresses change, and all files say so, with a name. The announced ones are out of date, and each belongs to another node.
        await moved.StopAsync("n3");
        await cluster.KillAsync("n1");
        NodePlace[] last = [places[0] with { FirstPort = places[3].FirstPort }, places[1] with { FirstPort = places[0].FirstPort }, places[2] with { FirstPort = places[1].FirstPort }];
        await using HostedCluster all = new(
            Directory.CreateDirectory(Path.Combine(_data.Path, "all")).FullName, [.. last.Select(place => place with { Data = Path.Combine(_data.Path, "data", place.Name) })]);
        await File.WriteAllTextAsync(all.Config, (await File.ReadAllTextAsync(all.Config)).Replace("127.0.0.1", "localhost", StringComparison.Ordinal));
        await all.StartAsync("n1", "n2", "n3");

        // By address: for the name of this machine, the client would try all of its addresses.
        ClientRun get = await ClientProcess.RunHereAsync("get", "k", "--gateway", FormattableString.Invariant($"127.0.0.1:{last[0].FirstPort + 1}"), "--timeout", "60");
        Assert.True(get is { Status: 0, Output: "v\n" }, get.Error);
    }
}

using Quorleans.HostingParts.Tests.World;
using Quorleans.Hosting;
using Quorleans.Raft.Storage;

namespace Quorleans.HostingParts.Tests;

/// <summary>First starts of nodes in a folder with data or files from earlier starts.</summary>
public sealed class FirstStartTests : IDisposable
{
    private readonly NodeFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task NodeUnderAnotherName_IsNotCreated_BesideItsFormerData()
    {
        await (await _folder.OpenAsync("n1")).DisposeAsync();
        ClusterException refusal = await Assert.ThrowsAsync<ClusterException>(() => _folder.OpenAsync("n2"));
        Assert.Contains($"'{_folder.Of("n1")}'", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("start the process as node 'n1' again", refusal.Message, StringComparison.Ordinal);

        // A renamed folder is ignored.
        Directory.Move(_folder.Of("n1"), _folder.Of("n1") + ".old");
        await (await _folder.OpenAsync("n2")).DisposeAsync();
    }

    [Fact]
    public async Task FoldersOfOtherProcesses_AreNotFormerOnes()
    {
        await (await _folder.OpenAsync("n1")).DisposeAsync();
        ClusterConfiguration both = _folder.Cluster("n1", "n2");
        ConfiguredNode self = both.Find("n2");
        // If n1 is on another machine, its folder on this one is from this process.
        Assert.Equal(_folder.Of("n1"), FormerFolder.Find(self, clusterId: null, both, isHere: static _ => false));
        Assert.Null(FormerFolder.Find(self, clusterId: null, both, isHere: static node => node.Name == "n1"));
        Assert.Null(FormerFolder.Find(self, NodeDirectory.Peek(_folder.Of("n1"))!.ClusterId, both, isHere: static _ => false));
    }

    /// <summary>An application that ran alone copied its data to the folder of its cluster, and later lost the disk with that folder.</summary>
    [Fact]
    public async Task ApplicationsFormerFolder_OfTheSameCluster_IsIgnored()
    {
        await (await _folder.OpenAsync("n1")).DisposeAsync();
        ClusterConfiguration cluster = _folder.Cluster("n1", "n2");
        string root = Path.GetDirectoryName(_folder.Of("n1"))!;
        ConfiguredNode empty = cluster.Find("n1") with { Data = Path.Combine(root, "volume", "n1") };
        Guid id = NodeDirectory.Peek(_folder.Of("n1"))!.ClusterId;
        Assert.Equal(_folder.Of("n1"), FormerFolder.FindUnused(root, empty, clusterId: null, cluster));
        Assert.Equal(_folder.Of("n1"), FormerFolder.FindUnused(root, empty, Guid.NewGuid(), cluster));
        Assert.Null(FormerFolder.FindUnused(root, empty, id, cluster));
    }

    [Fact]
    public async Task FilesOfAnInterruptedStartOrCheck_AreNoData()
    {
        Directory.CreateDirectory(_folder.Of("n1"));
        foreach (string file in (string[])["node.json.tmp", "cluster.json.tmp", ".doctor"]) await File.WriteAllTextAsync(Path.Combine(_folder.Of("n1"), file), "{", TestContext.Current.CancellationToken);
        await (await _folder.OpenAsync("n1")).DisposeAsync();
    }

    /// <summary>The other nodes of a cluster that has grown from one process have no replicas yet.</summary>
    [Fact]
    public async Task OnlyCopies_AreNamedWithTheCommandThatAddsOthers()
    {
        await using TableNode node = await _folder.OpenAsync("n1");
        Assert.Null(await SingleCopies.DescribeAsync(node.Service, _folder.Cluster("n1")));
        string problem = (await SingleCopies.DescribeAsync(node.Service, _folder.Cluster("n1", "n2", "n3")))!;
        Assert.Contains("only copy of ctl, g1, members", problem, StringComparison.Ordinal);
        Assert.Contains("quorleans autopilot resume", problem, StringComparison.Ordinal);
        Assert.DoesNotContain("members", await SingleCopies.DescribeAsync(node.Service, _folder.Cluster("n1", "n2")), StringComparison.Ordinal);
    }
}

using System.Net;
using Microsoft.Extensions.Configuration;
using Orleans.Configuration;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

public sealed class SiloPlanTests
{
    private static readonly ClusterOptions Shop = new() { ServiceId = "shop/eu", ClusterId = "blue" };

    [Fact]
    public void WithoutOptions_TheProcessIsAClusterOfOneNode()
    {
        SiloPlan plan = Make(_ => { });
        Assert.Equal("n1", plan.Node);
        Assert.Equal(PeerDiscovery.Alone, plan.Discovery);
        Assert.Empty(plan.Join!.Seeds);
        Assert.Equal(Path.Combine(Environment.CurrentDirectory, "quorleans", "n1"), plan.Configuration.Find("n1").Data);
        Assert.Equal("shop%2Feu", plan.Configuration.Cluster);
    }

    [Fact]
    public void OptionsThatAConfigurationLacks_AreNotSet()
    {
        QuorleansOptions options = new();
        new ConfigurationBuilder().AddInMemoryCollection([new("Node", "n1")]).Build().Bind(options);
        Assert.Equal("n1", options.Node);
        Assert.Equal((false, false), options.Sets);
    }

    [Fact]
    public void Hosts_BecomeNodesInTheirOrder()
    {
        SiloPlan plan = Make(static options => Name(options, "198.51.100.1", "127.0.0.1:99", "198.51.100.3", "198.51.100.4"));
        Assert.Equal("n2", plan.Node);
        Assert.Equal(PeerDiscovery.Listed, plan.Discovery);
        Assert.Equal(["http://198.51.100.1:11115/", "http://127.0.0.1:99/", "http://198.51.100.3:11115/", "http://198.51.100.4:11115/"], plan.Configuration.Nodes.Select(static node => node.PeerUri.ToString()));
        Assert.Equal(["n1", "n2", "n3"], plan.Configuration.Members);
        Assert.Equal(["n1", "n2", "n3"], plan.Configuration.Replicas);
    }

    // The node is named: to recognize this machine by a host's name, a silo asks the DNS.
    [Fact]
    public void NamesOfHosts_AreKept() => Assert.Equal(["http://shop-1.example:11115/", "http://shop-2.example:99/"], Make(static options =>
    {
        Name(options, "shop-1.example", "shop-2.example:99");
        options.Node = "n2";
    }).Configuration.Nodes.Select(static node => node.PeerUri.ToString()));

    /// <summary>A node behind NAT or Docker's port mapping has an address that its machine cannot listen at.</summary>
    [Fact]
    public void NodeOfASiloWithAListeningEndpoint_ListensThereToo()
    {
        QuorleansOptions options = new() { Node = "n1" };
        Name(options, "198.51.100.1", "198.51.100.2");
        EndpointOptions endpoints = new() { AdvertisedIPAddress = IPAddress.Parse("198.51.100.1"), SiloListeningEndpoint = new IPEndPoint(IPAddress.Any, 11111) };
        ConfiguredNode node = ApplicationPlan.Make(options, Shop, endpoints, environment: null).Configuration.Find("n1");
        Assert.Equal(IPAddress.Any, node.Address);
        Assert.Equal("http://198.51.100.1:11115/", node.PeerUri.ToString());
    }

    [Fact]
    public void TwoHosts_HaveOneMembershipTable() => Assert.Equal(["n1"], Make(static options => Name(options, "127.0.0.1", "198.51.100.2")).Configuration.Members);

    [Fact]
    public void SiloWithoutNode_NamesTheOthersOnly()
    {
        SiloPlan plan = Make(static options =>
        {
            Name(options, "198.51.100.1");
            options.StoresData = false;
        });
        Assert.Null(plan.Node);
        Assert.False(plan.HostsNode);
    }

    [Theory]
    [InlineData(null, "198.51.100.1")]
    [InlineData(null, "198.51.100.1", "198.51.100.2")]
    [InlineData("n1", "198.51.100.1")]
    [InlineData("n2", "127.0.0.1")]
    public void HostsOfOtherNodesOnly_AreSeeds(string? node, params string[] hosts)
    {
        SiloPlan plan = Make(options =>
        {
            Name(options, hosts);
            options.Node = node;
        });
        Assert.Equal(PeerDiscovery.Seeded, plan.Discovery);
        Assert.True(plan.HostsNode);
        Assert.Null(plan.Node);
    }

    [Fact]
    public void OneHost_IsAClusterOfItsOwn_IfItIsThisMachine()
    {
        SiloPlan plan = Make(static options => Name(options, "127.0.0.1"));
        Assert.Equal("n1", plan.Node);
        Assert.Equal(PeerDiscovery.Listed, plan.Discovery);
    }

    [Theory]
    [InlineData(null, "no node at an address of this machine (n1 at 198.51.100.1:11115)")]
    [InlineData("n9", "no node 'n9' (n1 at 198.51.100.1:11115)")]
    public void ListOfASeedWithoutThisMachine_IsRefusedWithTheCommandThatAddsIt(string? node, string problem)
    {
        ClusterConfiguration all = Make(static options =>
        {
            Name(options, "198.51.100.1");
            options.StoresData = false;
        }).Configuration;
        ClusterException error = Assert.Throws<ClusterException>(() => OwnNode.Choose(node, all, "198.51.100.1:11115"));
        Assert.Contains(problem, error.Message, StringComparison.Ordinal);
        Assert.Contains("node add", error.Message, StringComparison.Ordinal);
    }

    public static TheoryData<string, string[], string?, bool> WrongOptions => new()
    {
        { "names 127.0.0.1:11115 twice", ["127.0.0.1", "127.0.0.1:11115"], null, true },
        { "it must be a host", ["http://shop"], null, true },
        { "it must be a host", [""], null, true },
        { "several of the nodes are on this machine", ["127.0.0.1:1", "127.0.0.1:2"], null, true },
        { "the nodes that do are not named", [], null, false },
    };

    [Theory]
    [MemberData(nameof(WrongOptions))]
    public void WrongOptions_AreRefusedWithTheirNames(string problem, string[] hosts, string? node, bool storesData)
    {
        ClusterException error = Assert.Throws<ClusterException>(() => Make(options =>
        {
            Name(options, hosts);
            (options.Node, options.StoresData) = (node, storesData);
        }));
        Assert.Contains(problem, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void DataDirectory_IsUsedBesideAClusterFile_UnlessDataWouldBeLeftBehind()
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        string file = Path.Combine(folder.Path, "cluster.json"), wanted = Path.Combine(folder.Path, "volume"), former = Path.Combine(folder.Path, "data", "n1");
        const string nodes = """ "nodes": [{ "name": "n1", "silo": 1, "gateway": 2, "http": 3, "peer": 4 }] }""";
        File.WriteAllText(file, $$"""{ "cluster": "shop", {{nodes}}""");
        SiloPlan plan = Make(file, wanted);
        Assert.Equal(Path.Combine(wanted, "n1"), plan.Configuration.Find("n1").Data);
        Assert.Empty(plan.Ignored);

        // An earlier program has put the data beside the file.
        Directory.CreateDirectory(former);
        File.WriteAllText(Path.Combine(former, "0001.log"), "");
        plan = Make(file, wanted);
        Assert.Equal(former, plan.Configuration.Find("n1").Data);
        Assert.Contains($"move that folder to '{Path.Combine(wanted, "n1")}'", Assert.Single(plan.Ignored), StringComparison.Ordinal);

        File.WriteAllText(file, $$"""{ "cluster": "shop", "data": "other", {{nodes}}""");
        plan = Make(file, wanted, port: 9);
        Assert.Equal(Path.Combine(folder.Path, "other", "n1"), plan.Configuration.Find("n1").Data);
        Assert.Collection(plan.Ignored, static data => Assert.StartsWith("DataDirectory has no effect", data, StringComparison.Ordinal), static port => Assert.Contains("peer port 4", port, StringComparison.Ordinal));

        static SiloPlan Make(string file, string data, int port = 4) => SiloPlanTests.Make(options => (options.ClusterFile, options.DataDirectory, options.Port) = (file, data, port));
    }

    private static void Name(QuorleansOptions options, params string[] hosts)
    {
        foreach (string host in hosts) options.Nodes.Add(host);
    }

    private static SiloPlan Make(Action<QuorleansOptions> configure)
    {
        QuorleansOptions options = new();
        configure(options);
        return ApplicationPlan.Make(options, Shop, new EndpointOptions { AdvertisedIPAddress = IPAddress.Loopback }, environment: null);
    }
}

using System.Text;
using Quorleans.Hosting;
using Quorleans.KeyValue.Members;

namespace Quorleans.HostingParts.Tests;

public sealed class ClusterConfigurationFileTests
{
    private const string N1 = """{ "name": "n1", "silo": 11, "gateway": 12, "http": 13, "peer": 14 }""";
    private const string N2 = """{ "name": "n2", "silo": 21, "gateway": 22, "http": 23, "peer": 24 }""";
    private const string N3 = """{ "name": "n3", "silo": 31, "gateway": 32, "http": 33, "peer": 34 }""";
    private const string N4 = """{ "name": "n4", "address": "10.0.0.4", "silo": 31, "gateway": 32, "http": 33, "peer": 34, "data": "/big/n4" }""";

    [Fact]
    public void Defaults_AreThreeMembersAndReplicas_AndFoldersBesideTheFile()
    {
        ClusterConfiguration read = Parse($$"""{ /* four */ "cluster": "c", "nodes": [ {{N1}}, {{N2}}, {{N3}}, {{N4}}, ], }""");
        Assert.Equal(["n1", "n2", "n3"], read.Members);
        Assert.Equal(["n1", "n2", "n3"], read.Replicas);
        Assert.Equal(["n1", "n2", "n3"], read.Founders.Select(static node => node.Name));
        Assert.Equal("/etc/q/data/n2", read.Find("n2").Data);
        Assert.Equal("/big/n4", read.Find("n4").Data);
        Assert.Equal("10.0.0.4:32", read.Find("n4").GatewayEndPoint.ToString());
        Assert.Equal("http://127.0.0.1:14/", read.Find("n1").PeerUri.ToString());
    }

    [Fact]
    public void ANode_MayHaveAName_AndIsWhereItAnnouncedToBe()
    {
        ClusterConfiguration file = Parse($$"""{ "cluster": "c", "nodes": [ {{N1}}, {{N4.Replace("10.0.0.4", "kv4.example.com", StringComparison.Ordinal)}} ] }""");
        Assert.Equal("http://kv4.example.com:34/", file.Find("n4").PeerUri.ToString());
        Assert.Equal("http://kv4.example.com:33/", file.Find("n4").HttpUri.ToString());
        ClusterConfiguration now = file.With(new NodesAnswer(2, [new MemberNode("n4", "10.0.0.5", 51, 52, 53, 54), new MemberNode("n5", "kv5", 1, 2, 3, 4)], ["n1"]));
        Assert.Equal("http://10.0.0.5:54/", now.Find("n4").PeerUri.ToString());
        Assert.Equal("http://kv4.example.com:34/", now.Find("n4").ConfiguredPeerUri?.ToString());
        Assert.Equal("/big/n4", now.Find("n4").Data);
        Assert.Equal("http://kv5:4/", now.Find("n5").PeerUri.ToString());
        Assert.Null(now.Find("n5").ConfiguredPeerUri);
    }

    [Fact]
    public void OneOrTwoNodes_HaveOneMember()
    {
        Assert.Equal(["n1"], Parse($$"""{ "cluster": "c", "nodes": [ {{N1}} ] }""").Members);
        ClusterConfiguration two = Parse($$"""{ "cluster": "c", "nodes": [ {{N1}}, {{N2}} ] }""");
        Assert.Equal(["n1"], two.Members);
        Assert.Equal(["n1", "n2"], two.Replicas);
    }

    [Theory]
    [InlineData("", "line 1")]
    [InlineData("{\n\"cluster\": \"c\",\n\"nodes\": [\n}", "line 4")]
    [InlineData("{\n\"cluster\": \"c\",\n\"colour\": 1 }", "line 3: there is no property \"colour\"")]
    [InlineData("{\n\"cluster\": \"c\",\n\"nodes\": [ { \"name\": \"n1\",\n \"silo\": \"x\" } ] }", "line 4: the value of $.nodes[0].silo is of the wrong kind")]
    [InlineData("{ \"cluster\": \"c\", \"cluster\": \"d\" }", "cluster")]
    [InlineData("null", "is null")]
    [InlineData("{ \"cluster\": \"c\" }", "names no nodes")]
    [InlineData("{ \"nodes\": [ N1 ] }", "\"cluster\" is missing")]
    [InlineData("{ \"cluster\": \"a b\", \"nodes\": [ N1 ] }", "calls the cluster 'a b'")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ N1, null ] }", "null as node number 2")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ N1, { \"silo\": 1 } ] }", "does not name node number 2")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"g1/n1\" } ] }", "calls a node 'g1/n1'")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"silo\": 1, \"gateway\": 2, \"http\": 3 } ] }", "gives node 'n1' no port \"peer\"")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"silo\": 65536, \"gateway\": 2, \"http\": 3, \"peer\": 4 } ] }", "the port 65536 as \"silo\"")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"address\": \"0.0.0.0\", \"silo\": 1, \"gateway\": 2, \"http\": 3, \"peer\": 4 } ] }", "the address '0.0.0.0'")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"address\": \"my host\", \"silo\": 1, \"gateway\": 2, \"http\": 3, \"peer\": 4 } ] }", "the address 'my host'")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"address\": \"192.168.1\", \"silo\": 1, \"gateway\": 2, \"http\": 3, \"peer\": 4 } ] }", "the address '192.168.1'; an IPv4 address has four numbers")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"address\": \"10\", \"silo\": 1, \"gateway\": 2, \"http\": 3, \"peer\": 4 } ] }", "the address '10'; an IPv4 address has four numbers")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"address\": \"127.0.0.010\", \"silo\": 1, \"gateway\": 2, \"http\": 3, \"peer\": 4 } ] }", "without leading zeros")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ { \"name\": \"n1\", \"adress\": \"10.0.0.1\" } ] }", "there is no property \"adress\" there; did you mean address?")]
    [InlineData("{ \"cluster\": \"c\", \"replica\": 3 }", "did you mean replicas?")]
    [InlineData("{ \"cluster\": \"c\", \"data\": \"~bob/kv\", \"nodes\": [ N1 ] }", "'~bob/kv' begins with '~'")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ N1, { \"name\": \"kV\", \"silo\": 21, \"gateway\": 22, \"http\": 23, \"peer\": 24 }, { \"name\": \"Kv\", \"silo\": 31, \"gateway\": 32, \"http\": 33, \"peer\": 34 } ] }", "both node 'kV' and node 'Kv'; names must differ in more than case")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ N1, N1 ] }", "names node 'n1' twice")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ N1, { \"name\": \"n2\", \"silo\": 21, \"gateway\": 13, \"http\": 23, \"peer\": 24 } ] }", "127.0.0.1:13 to both \"http\" of node 'n1' and \"gateway\" of node 'n2'")]
    [InlineData("{ \"cluster\": \"c\", \"nodes\": [ N1, { \"name\": \"n2\", \"silo\": 21, \"gateway\": 22, \"http\": 23, \"peer\": 24, \"data\": \"data/n1\" } ] }", "to both node 'n1' and node 'n2'")]
    [InlineData("{ \"cluster\": \"c\", \"members\": [\"n9\"], \"nodes\": [ N1 ] }", "has node 'n9' in \"members\", but no such node; the nodes are n1")]
    [InlineData("{ \"cluster\": \"c\", \"members\": [\"n1\", \"n2\"], \"nodes\": [ N1, N2 ] }", "2 nodes as \"members\"; it must be 1, 3 or 5")]
    [InlineData("{ \"cluster\": \"c\", \"members\": [], \"nodes\": [ N1 ] }", "has no node as \"members\"")]
    [InlineData("{ \"cluster\": \"c\", \"replicas\": [\"n1\", \"n1\"], \"nodes\": [ N1 ] }", "has node 'n1' twice in \"replicas\"")]
    public void WrongConfigurations_AreRefused_WithTheFileAndThePlace(string json, string expected)
    {
        ClusterException e = Assert.Throws<ClusterException>(() => Parse(json.Replace("N1", N1, StringComparison.Ordinal).Replace("N2", N2, StringComparison.Ordinal)));
        Assert.Equal(ClusterError.Configuration, e.Error);
        if (!expected.Contains('~', StringComparison.Ordinal)) Assert.Contains("'/etc/q/cluster.json'", e.Message, StringComparison.Ordinal);
        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', e.Message);
    }

    [Fact]
    public void FilesOfOtherEditors_AndTheHomeFolder_AreUnderstood()
    {
        string json = $$"""{ "cluster": "c", "data": "~/kv", "nodes": [ {{N1}}, { "name": "n2", "address": "[::1]", "silo": 21, "gateway": 22, "http": 23, "peer": 24, "data": "~" } ] }""";
        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        Encoding[] encodings = [new UTF8Encoding(true), new UnicodeEncoding(false, true), new UnicodeEncoding(true, true), new UTF32Encoding(false, true), new UnicodeEncoding(false, false), new UnicodeEncoding(true, false)];
        foreach (Encoding encoding in encodings)
        {
            ClusterConfiguration read = ClusterConfigurationFile.Parse([.. encoding.GetPreamble(), .. encoding.GetBytes(json)], "/etc/q/cluster.json");
            Assert.Equal(Path.Combine(home, "kv", "n1"), read.Find("n1").Data);
            Assert.Equal(home, read.Find("n2").Data);
            Assert.Equal(System.Net.IPAddress.IPv6Loopback, read.Find("n2").Address);
        }
    }

    private static ClusterConfiguration Parse(string json) => ClusterConfigurationFile.Parse(Encoding.UTF8.GetBytes(json), "/etc/q/cluster.json");
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

public sealed class ClusterSecretTests : IDisposable
{
    private readonly string _old = ClusterSecret.Create(), _new = ClusterSecret.Create();
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void ProcessesWithTheSameSecret_TrustEachOther_AndNoOthers()
    {
        ClusterCertificates node = Open(_old);
        Assert.True(node.IsNode(Open(_old).Own));
        Assert.True(node.IsClient(Open(_old, isNode: false).Own));
        Assert.False(node.IsNode(Open(_old, isNode: false).Own));
        Assert.False(node.IsClient(Open(_new).Own));
    }

    [Fact]
    public void EachStepOfARotation_TrustsTheOneBeforeAndAfterIt()
    {
        ClusterCertificates[] steps = [Open(_old), Open($"{_old},{_new}"), Open($"{_new}\r\n{_old}\r\n"), Open(_new)];
        Assert.All(steps.Zip(steps.Skip(1)), static pair =>
            Assert.True(pair.First.IsNode(pair.Second.Own) && pair.Second.IsNode(pair.First.Own)));
        Assert.False(steps[^1].IsClient(steps[0].Own));
    }

    // Nodes of all versions must derive the same authority. The expected key was computed with another library.
    [Fact]
    public void TheAuthorityOfASecret_NeverChanges()
    {
        X509Certificate2 authority = Assert.Single(ClusterSecret.Parse(new string('a', 43), "It").GetAuthorities());
        Assert.Equal(
            "a20505dc15d0ba030e08eb5e73c60c7e56ccb1d84658375343eea14d3e30eff8",
            Convert.ToHexStringLower(SHA256.HashData(authority.PublicKey.ExportSubjectPublicKeyInfo())));
        Assert.Equal("CN=Quorleans authority a20505dc", authority.Subject);
        Assert.False(authority.HasPrivateKey);
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("correct-horse-battery-staple", "too short")]
    [InlineData("0123456789012345678901234567890123456789012,staple", "too short")]
    public void AShortSecret_IsRefused_WithoutItsText(string text, string cause)
    {
        ClusterException refusal = Assert.Throws<ClusterException>(() => ClusterSecret.Parse(text, "It"));
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("staple", refusal.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void AFileFromAWindowsEditor_HasTheSameSecret()
    {
        File.WriteAllText(Path.Combine(_folder.Path, "s"), _old + "\r\n", Encoding.Unicode);
        ClusterConfiguration cluster = Parse("\"secretFile\": \"s\"");
        Assert.True(Open(_old).IsNode(cluster.ForNode("n1").OpenCertificates(TimeProvider.System)!.Own));
        Assert.Equal("https", cluster.Nodes[0].PeerUri.Scheme);
        Assert.Equal("http", Parse("\"secretFile\": \"s\", \"tlsMode\": \"allow\"").Nodes[0].PeerUri.Scheme);
    }

    [Theory]
    [InlineData("\"secretFile\": \"missing\"", "missing' does not exist")]
    [InlineData("\"secretFile\": \"SECRET\"", "does not exist")]
    [InlineData("\"secretVariable\": \"SECRET\"", "is empty")]
    [InlineData("\"secret\": \"SECRET\"", "no property \"secret\"")]
    [InlineData("\"secretFile\": \"s\", \"tls\": {}", "more than one of")]
    [InlineData("\"tlsMode\": \"allow\"", "without a secret")]
    [InlineData("\"tls\": {}, \"tlsMode\": \"maybe\"", "require, prefer or allow")]
    [InlineData("\"tls\": {}, \"tlsMode\": \"prefer\", \"users\": true", "admits connections without TLS")]
    public void AWrongConfiguration_IsRefused_WithoutTheSecret(string settings, string cause)
    {
        ClusterException refusal = Assert.Throws<ClusterException>(() => Parse(settings.Replace("SECRET", _old, StringComparison.Ordinal)));
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(_old[^12..], refusal.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void TheRaftTransport_IsReadFromTheFile_AndChecked()
    {
        Assert.Equal(RaftTransport.GrainCalls, Parse("\"data\": \"d\"").RaftTransport);
        Assert.Equal(RaftTransport.GrainCalls, Parse("\"raftTransport\": \"grainCalls\"").RaftTransport);
        Assert.Equal(RaftTransport.Direct, Parse("\"raftTransport\": \"direct\"").RaftTransport);
        ClusterException refusal = Assert.Throws<ClusterException>(() => Parse("\"raftTransport\": \"links\""));
        Assert.Contains("it must be grainCalls or direct", refusal.Message, StringComparison.Ordinal);
    }

    private static ClusterCertificates Open(string secret, bool isNode = true) =>
        new(ClusterSecret.Parse(secret, "It"), isNode, TimeProvider.System);

    private ClusterConfiguration Parse(string settings) => ClusterConfigurationFile.Parse(
        Encoding.UTF8.GetBytes($$"""{"cluster":"c",{{settings}},"nodes":[{"name":"n1","silo":1,"gateway":2,"http":3,"peer":4}]}"""),
        Path.Combine(_folder.Path, "cluster.json"));
}

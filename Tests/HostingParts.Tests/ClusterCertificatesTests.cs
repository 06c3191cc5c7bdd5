using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

public sealed class ClusterCertificatesTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly FakeTimeProvider _time = new();
    private readonly TestAuthority _authority = new();

    private TlsConfiguration Files => new() { Authority = Path.Combine(_folder.Path, "ca.crt"), Certificate = Path.Combine(_folder.Path, "{name}.crt"), Key = Path.Combine(_folder.Path, "{name}.key") };

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void OnlyNodes_AreNodes_AndOnlyValidCertificatesAreTrusted()
    {
        File.WriteAllText(Files.Authority, _authority.Pem);
        _authority.Write(_folder.Path, "n1", isNode: true);
        ClusterCertificates certificates = new(Files.For("n1"), _time);
        using TestAuthority other = new();
        using X509Certificate2 node = _authority.Issue(isNode: true), client = _authority.Issue(), expired = _authority.Issue(isNode: true, isExpired: true), foreign = other.Issue(isNode: true);
        Assert.True(certificates.IsNode(node) && certificates.IsClient(node) && certificates.IsClient(client));
        Assert.False(certificates.IsNode(client));
        foreach (X509Certificate2? wrong in (X509Certificate2?[])[null, expired, foreign]) Assert.False(certificates.IsNode(wrong) || certificates.IsClient(wrong));
    }

    [Fact]
    public void NewFiles_AreUsed_AndHalfReplacedOnesAreNot()
    {
        File.WriteAllText(Files.Authority, _authority.Pem);
        ClusterException missing = Assert.Throws<ClusterException>(() => new ClusterCertificates(Files, _time));
        Assert.Contains("client.crt' cannot be used: it does not exist", missing.Message, StringComparison.Ordinal);
        _authority.Write(_folder.Path, "client", isNode: false);
        ClusterCertificates certificates = new(Files, _time);
        string first = certificates.Own.Thumbprint;
        string key = File.ReadAllText(Path.Combine(_folder.Path, "client.key"));
        _authority.Write(_folder.Path, "client", isNode: false);
        string newKey = File.ReadAllText(Path.Combine(_folder.Path, "client.key"));
        File.WriteAllText(Path.Combine(_folder.Path, "client.key"), key);
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(first, certificates.Own.Thumbprint);
        File.WriteAllText(Path.Combine(_folder.Path, "client.key"), newKey);
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.NotEqual(first, certificates.Own.Thumbprint);
    }

    [Fact]
    public void ARenewedSecretOfKubernetes_IsUsed()
    {
        // client.crt -> ..data/client.crt, and ..data -> 1. A renewal changes only the second link.
        string data = Path.Combine(_folder.Path, "..data");
        foreach (string version in (string[])["1", "2"])
        {
            string folder = Directory.CreateDirectory(Path.Combine(_folder.Path, version)).FullName;
            File.WriteAllText(Path.Combine(folder, "ca.crt"), _authority.Pem);
            _authority.Write(folder, "client", isNode: false);
        }

        Directory.CreateSymbolicLink(data, "1");
        foreach (string file in (string[])["ca.crt", "client.crt", "client.key"]) File.CreateSymbolicLink(Path.Combine(_folder.Path, file), Path.Combine("..data", file));
        ClusterCertificates certificates = new(Files, _time);
        string first = certificates.Own.Thumbprint;

        Directory.Delete(data);
        Directory.CreateSymbolicLink(data, "2");
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.NotEqual(first, certificates.Own.Thumbprint);
    }
}

using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Connections.Security;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>One secret secures the silos and clients of an application.</summary>
[Slow]
public sealed class SecretTests
{
    private readonly string _secret = ClusterSecret.Create(), _other = ClusterSecret.Create();

    [Fact]
    public async Task EveryPort_RefusesStrangers_WithTheCause_AndServesTheOthersMeanwhile()
    {
        await using ApplicationSilos silos = new(2);
        await silos.StartAllAsync(options => options.Secret = _secret);
        Task[] stalled = [.. silos.PortsOf(0).Select(static port => IsClosedAsync(port, [0x16, 0x03, 0x01]))];
        using (IHost client = await silos.StartClientAsync(options => options.Secret = _secret))
        {
            await client.Services.GetRequiredService<IClerk>().PutAsync("a", "1");
            await client.StopAsync();
        }

        Assert.Equal("1", await silos.ClerkOf(1).GetStringAsync("a"));
        await Task.WhenAll(stalled);

        ClusterCertificates stranger = new(ClusterSecret.Parse(_other, "It"), isNode: true, TimeProvider.System);
        foreach (int port in silos.PortsOf(0))
        {
            await silos.LogsAsync(FormattableString.Invariant($"at port {port} did not end"));
            await IsClosedAsync(port, "GET / HTTP/1.1\r\nHost: kv\r\n\r\n"u8.ToArray());
            await silos.LogsAsync(FormattableString.Invariant($"connected to port {port} without TLS"));
            await IsRefusedAsync(port, null);
            await IsRefusedAsync(port, stranger.Own);
            await using NetworkStream connection = await ClusterCertificates.ConnectAsync(new DnsEndPoint("127.0.0.1", port), default);
            AuthenticationException refusal =
                await Assert.ThrowsAsync<AuthenticationException>(() => stranger.AuthenticateAsync(connection, "", null, default));
            Assert.Contains("the peer has another secret", refusal.Message, StringComparison.Ordinal);
        }

        await silos.LogsAsync("the peer has another secret");
        await IsRefusedAsync(silos.PortsOf(0)[0], ClusterSecret.Parse(_secret, "It").Issue("client", isNode: false));
        Assert.DoesNotContain(silos.Log, line => line.Contains(_secret, StringComparison.Ordinal));
    }

    [Fact]
    public async Task ARunningCluster_TurnsTlsOn_AndChangesItsSecret_NodeByNode()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(static _ => { });
        (string, TlsMode)[] steps =
        [
            (_secret, TlsMode.Allow), (_secret, TlsMode.Prefer), ($"{_secret},{_other}", TlsMode.Require),
            ($"{_other},{_secret}", TlsMode.Require), (_other, TlsMode.Require),
        ];
        string expected = "";
        foreach ((string secret, TlsMode mode) in steps)
        {
            for (int silo = 0; silo < 3; silo++)
            {
                await silos.StartAsync(silo, options => (options.Secret, options.TlsMode) = (secret, mode));
                for (int writer = 0; writer < 3; writer++) await silos.ClerkOf(writer).AppendAsync("a", "x");
                expected += "xxx";
            }
        }

        Assert.Equal(expected, await silos.ClerkOf(0).GetStringAsync("a"));
        await silos.LogsAsync("TlsMode is Prefer, so this process accepts connections without TLS");
        await IsRefusedAsync(silos.PortsOf(0)[2], ClusterSecret.Parse(_secret, "It").Issue("silo", isNode: true));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnApplicationWithItsOwnTls_KeepsIt_AndNoValueCanCrossAPlainConnection(bool hasSecret)
    {
        using TestAuthority authority = new();
        using X509Certificate2 own = authority.Issue(isNode: true);
        await using ApplicationSilos silos = new(2);
        await silos.StartAllAsync(Configure, silo => silo.UseTls(own, Trust));
        using (IHost client = await silos.StartClientAsync(Configure, builder => builder.UseTls(own, Trust)))
        {
            await client.Services.GetRequiredService<IClerk>().PutAsync("a", "1");
            await client.StopAsync();
        }

        Assert.Equal("1", await silos.ClerkOf(1).GetStringAsync("a"));
        Assert.Equal(!hasSecret, silos.Log.Any(static line => line.Contains("the store's peer port has no TLS", StringComparison.Ordinal)));
        foreach (string greeting in (string[])["Quorleans peer link v1\r\n", "Quorleans call link v1\r\n"])
            Assert.DoesNotContain(greeting, await IsClosedAsync(silos.PortsOf(0)[2], System.Text.Encoding.ASCII.GetBytes(greeting)));

        PeerService port = silos.ServicesOf(0).GetRequiredService<NodeHost>().Peers.Local!.Value.Service;
        byte[] group = "\"g1\""u8.ToArray();
        foreach (string path in (string[])[PeerProtocol.CutPath, PeerProtocol.ChangesPath])
            await Assert.ThrowsAsync<PeerException>(() => port.AnswerAsync(HttpMethod.Post, path, group, new() { HasTls = false }));
        Assert.NotEmpty((await port.AnswerAsync(HttpMethod.Post, PeerProtocol.CutPath, group, new() { HasTls = true })).Bytes);

        void Configure(QuorleansOptions options) => options.Secret = hasSecret ? _secret : null;

        void Trust(TlsOptions tls)
        {
            tls.RemoteCertificateValidation = (certificate, _, _) => certificate.Thumbprint == own.Thumbprint;
            tls.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
        }
    }

    // Sends bytes, and returns all that the port sends before it closes the connection.
    private static async Task<string> IsClosedAsync(int port, byte[] bytes)
    {
        await using NetworkStream connection = await ClusterCertificates.ConnectAsync(new DnsEndPoint("127.0.0.1", port), default);
        await connection.WriteAsync(bytes);
        using MemoryStream received = new();
        try
        {
            await connection.CopyToAsync(received).WaitAsync(Eventually.Timeout);
        }
        catch (IOException)
        {
            // The port has reset the connection.
        }

        return System.Text.Encoding.ASCII.GetString(received.ToArray());
    }

    // The client accepts every server, so only the port can refuse.
    private static async Task IsRefusedAsync(int port, X509Certificate2? certificate)
    {
        await using NetworkStream connection = await ClusterCertificates.ConnectAsync(new DnsEndPoint("127.0.0.1", port), default);
        await using SslStream tls = new(connection, false, static (_, server, _, _) => server is not null);
        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "", CertificateChainPolicy = CertificateTrust.OfflinePolicy(),
                ApplicationProtocols = [SslApplicationProtocol.Http2, new("Orleans1")],
                ClientCertificateContext =
                    certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true),
            });
            await tls.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
            Assert.Equal(0, await tls.ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.Timeout));
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            // The port has sent an alert, or reset the connection.
        }
    }
}

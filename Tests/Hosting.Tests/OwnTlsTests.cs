using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>An application with a secret, whose own <c>UseTls</c> may admit any client.</summary>
public sealed class OwnTlsTests : IDisposable
{
    private const string Refusal = "has not shown the cluster's secret", Warning = "Warning: The application's UseTls admits";
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly string _secret = ClusterSecret.Create(), _former = ClusterSecret.Create();

    public void Dispose() => _folder.Dispose();

    [Theory, Slow]
    [InlineData(RemoteCertificateMode.NoCertificate, false, true)]
    [InlineData(RemoteCertificateMode.AllowCertificate, false, true)]
    [InlineData(RemoteCertificateMode.RequireCertificate, true, true)]
    [InlineData(RemoteCertificateMode.RequireCertificate, false, false)]
    public async Task TheStore_NeedsTheSecret_UnlessTlsChecksCertificates(RemoteCertificateMode mode, bool allowsAny, bool needsSecret)
    {
        using TestAuthority authority = new();
        using X509Certificate2 own = authority.Issue(isNode: true);
        authority.Write(_folder.Path, "ann", isNode: false);
        await File.WriteAllTextAsync(PathOf("ca.crt"), authority.Pem);
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(options => options.Secret = $"{_secret},{_former}", silo => silo.UseTls(own, tls =>
        {
            tls.RemoteCertificateMode = mode;
            if (allowsAny) tls.AllowAnyRemoteCertificate();
            else tls.RemoteCertificateValidation = (certificate, _, _) => certificate.Issuer == own.Issuer;
        }));
        await silos.ClerkOf(0).PutAsync("a", "1");
        Assert.Equal(needsSecret, silos.Log.Any(static line => line.StartsWith(Warning, StringComparison.Ordinal)));

        await using ClerkConnection stranger = Connect(null);
        if (!needsSecret)
        {
            Assert.Equal("1", await stranger.Clerk.GetStringAsync("a"));
            return;
        }

        await IsRefusedAsync(() => stranger.Clerk.DeleteAsync("a"));
        await IsRefusedAsync(() => stranger.Clerk.GetStringAsync("a"));
        IGrainFactory grains = stranger.Services!.GetRequiredService<IGrainFactory>();
        await IsRefusedAsync(() => Node(grains).GetDetails());
        Assert.Single(await grains.GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true));
        await using ClerkConnection other = Connect(ClusterSecret.Create());
        await IsRefusedAsync(() => other.Clerk.DeleteAsync("a"));

        // Direct connections have their own TLS, so these clients make grain calls.
        await using ClerkConnection rotating = Connect(_former);
        Assert.Equal("1", await rotating.Clerk.GetStringAsync("a"));
        Assert.Equal("n1", (await Node(rotating.Services!.GetRequiredService<IGrainFactory>()).GetDetails()).Node);
        using IHost client = await silos.StartClientAsync(options => options.Secret = _secret, builder => builder.UseTls(own, static tls =>
        {
            tls.AllowAnyRemoteCertificate();
            tls.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
        }));
        Assert.Equal("n1", (await Node(client.Services.GetRequiredService<IGrainFactory>()).GetDetails()).Node);
        await client.StopAsync();

        ClerkConnection Connect(string? secret) => new(
            new ClerkConnectionOptions
            {
                ClusterId = ClusterOptions.DefaultClusterId, Gateways = { FormattableString.Invariant($"127.0.0.1:{silos.PortsOf(0)[1]}") },
                Tls = new() { Authority = PathOf("ca.crt"), Certificate = PathOf("ann.crt"), Key = PathOf("ann.key") },
                Secret = secret, Clerk = { OperationTimeout = Eventually.Timeout },
            },
            TimeProvider.System, loggers: null);
    }

    // A client asks the directory for the addresses of nodes before it can report a refusal.
    [Fact]
    public void EveryGrainOfTheStore_IsGuarded() => Assert.Equal(
        [typeof(DirectoryGrain)],
        from assembly in new[] { typeof(NodeGrain).Assembly, typeof(NodeHost).Assembly, typeof(Providers.GrainStates).Assembly }
        from type in assembly.GetTypes()
        where type.IsAssignableTo(typeof(IGrainBase)) && !type.IsAssignableTo(typeof(IIncomingGrainCallFilter))
        select type);

    private static INodeGrain Node(IGrainFactory grains) => grains.GetGrain<INodeGrain>("n1");

    private static async Task IsRefusedAsync(Func<Task> call) =>
        Assert.Contains(Refusal, (await Assert.ThrowsAnyAsync<Exception>(call)).Message, StringComparison.Ordinal);

    private string PathOf(string name) => Path.Combine(_folder.Path, name);
}

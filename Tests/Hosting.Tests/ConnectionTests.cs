using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Quorleans.Clerk;
using Quorleans.KeyValue.Members;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Every way to connect has the same abilities, and names the same causes.</summary>
[Slow]
public sealed class ConnectionTests : IDisposable
{
    private const string NoSecret = "it uses TLS", OtherSecret = "the peer has another secret";
    private readonly string _secret = ClusterSecret.Create(), _other = ClusterSecret.Create();
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task ClientsWithTheSecret_ReachEachNodeDirectly_AndOutliveTheirOnlyGateway()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(options => options.Secret = _secret);
        await using ClerkConnection remote = Connect(silos.PortsOf(0)[1], options => options.Secret = _secret);
        await remote.Clerk.PutAsync("a", "1");
        await ReachesDirectlyAsync(remote.Services!, "n1", "n2", "n3");
        using (IHost client = await silos.StartClientAsync(options => options.Secret = _secret))
        {
            await ReachesDirectlyAsync(client.Services, "n1", "n2", "n3");
            await client.StopAsync();
        }

        await silos.StopAsync(0);
        await remote.Clerk.AppendAsync("a", "2");
        Assert.Equal("12", await silos.ClerkOf(1).GetStringAsync("a"));
    }

    [Fact]
    public async Task Backup_WorksWithTheSecret_AndNamesTheCauseWithoutIt()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(options => options.Secret = _secret);
        await silos.ClerkOf(0).PutAsync("a", "1");
        int gateway = silos.PortsOf(0)[1];
        string backup = PathOf("a.qbackup");

        // The command's timeout is longer than the test's, so it must end by the diagnosis.
        Assert.Contains($"{NoSecret}, and", await FailAsync(), StringComparison.Ordinal);
        Assert.Contains(OtherSecret, await FailAsync("--secret-file", Write("other", _other)), StringComparison.Ordinal);
        Assert.Contains("refuses this process's secret", await FailAsync("--secret-file", Write("both", $"{_other},{_secret}")),
            StringComparison.Ordinal);
        Assert.False(File.Exists(backup));

        (int status, _, string error) = await Cli.RunAsync(gateway, "backup", backup, "--secret-file", Write("secret", _secret));
        Assert.True(status == 0 && File.Exists(backup), error);
        Assert.Equal((0, "1\n"), await RunAsync(["--gateway", AddressOf(gateway)], "get a\n", (ClusterSecret.Variable, _secret)));

        async Task<string> FailAsync(params string[] options)
        {
            string[] command = ["backup", backup, "--timeout", "3600", "--gateway", AddressOf(gateway), .. options];
            (int failure, _, string cause) = await InProcessCli.RunAsync(command).WaitAsync(Eventually.Timeout);
            Assert.Equal(1, failure);
            return cause;
        }
    }

    [Fact]
    public async Task LibraryClients_NameAMissingOrWrongSecret_AndConnectInheritsTheRightOne()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(options => options.Secret = _secret);
        int gateway = silos.PortsOf(0)[1];
        foreach ((string? secret, string cause) in ((string?, string)[])[(null, NoSecret), (_other, OtherSecret)])
        {
            await using ClerkConnection remote =
                Connect(gateway, options => (options.Secret, options.Clerk.OperationTimeout) = (secret, TimeSpan.FromSeconds(0.3)));
            await Eventually.Holds($"the error says: {cause}", async () =>
                (await Assert.ThrowsAsync<ClerkException>(() => remote.Clerk.GetStringAsync("a"))).Message
                .Contains(cause, StringComparison.Ordinal));
            ClusterException refusal =
                await Assert.ThrowsAsync<ClusterException>(() => silos.StartClientAsync(options => options.Secret = secret));
            Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        }

        foreach ((string application, string? own) in ((string, string?)[])[(_secret, null), (_other, _secret)])
        {
            using IHost host = BuildSilo(Ports.FindRun(2), "connected", options =>
            {
                options.Secret = application;
                options.Connect(AddressOf(gateway));
                (options.Connection!.ClusterId, options.Connection.Secret) = (ClusterOptions.DefaultClusterId, own);
                options.Connection.Clerk.OperationTimeout = Eventually.Timeout;
            });
            await host.Services.GetRequiredService<IClerk>().AppendAsync("a", "x");
        }

        Assert.Equal("xx", await silos.ClerkOf(0).GetStringAsync("a"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnApplicationWithItsOwnTls_IsReachedWithFiles_AndDirectlyOnlyWithTheSecret(bool hasSecret)
    {
        using TestAuthority authority = new();
        using X509Certificate2 own = authority.Issue(isNode: true);
        authority.Write(_folder.Path, "ann", isNode: false);
        TlsConfiguration files =
            new() { Authority = Write("ca.crt", authority.Pem), Certificate = PathOf("ann.crt"), Key = PathOf("ann.key") };
        string? secret = hasSecret ? _secret : null;
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(options => options.Secret = secret, silo => silo.UseTls(own, Trust));
        int gateway = silos.PortsOf(0)[1];

        await using ClerkConnection remote = Connect(gateway, options => (options.Tls, options.Secret) = (files, secret));
        await remote.Clerk.PutAsync("a", "1");
        await HasGatewaysAsync(remote.Services!, "n1");
        if (hasSecret) await ReachesDirectlyAsync(remote.Services!, "n1");
        else Assert.Null(remote.Directory.FindPeerPort("n1"));

        using IHost client = await silos.StartClientAsync(options => options.Secret = secret, builder => builder.UseTls(own, Trust));
        await HasGatewaysAsync(client.Services, "n1");
        await client.StopAsync();

        string[] options = ["--tls-ca", files.Authority, "--tls-cert", files.Certificate, "--tls-key", files.Key];
        if (hasSecret) options = [.. options, "--secret-file", Write("secret", _secret)];
        Assert.Equal((0, "1\n", ""), await Cli.RunAsync(gateway, ["get", "a", .. options]));

        void Trust(TlsOptions tls)
        {
            tls.RemoteCertificateValidation = (certificate, _, _) => certificate.Issuer == own.Issuer;
            tls.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
        }
    }

    [Fact]
    public async Task AClusterWithUsersAndLargeValues_NeedsOnlyAGatewayAndSettings()
    {
        int port = Ports.FindRun(4);
        Write("secret", _secret);
        string config = Write("cluster.json", FormattableString.Invariant($$"""
            { "cluster": "kv", "secretFile": "secret", "users": true, "maxValueBytes": 2097152,
              "nodes": [{ "name": "a", "silo": {{port}}, "gateway": {{port + 1}}, "http": {{port + 2}}, "peer": {{port + 3}} }] }
            """));
        await using NodeProcess node = new(new NodeProcessOptions { Configuration = ClusterConfigurationFile.Read(config), Node = "a" });
        await node.StartAsync();
        await node.UserAdministration.ChangeAsync(
            new PutUser(UserAdministration.Make(new UserReport("ann",
            "write", "a long password")).User), default);

        IConfiguration settings = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Secret"] = _secret, ["Credentials:User"] = "ann", ["Credentials:Password"] = "a long password",
            ["Clerk:OperationTimeout"] = "00:03:00",
        }).Build();
        await using ServiceProvider services =
            new ServiceCollection().AddQuorleansClerk(AddressOf(port + 1), settings.Bind).BuildServiceProvider();
        IClerk clerk = services.GetRequiredService<IClerk>();
        await clerk.PutAsync("large"u8.ToArray(), new byte[2 << 20]);
        await ReachesDirectlyAsync(services.GetRequiredService<ClerkConnection>().Services!, "a");
        await clerk.PutAsync("a", "1");

        await using ClerkConnection anonymous = Connect(port + 1, options => (options.ClusterId, options.Secret) = ("quorleans", _secret));
        ClerkException refusal = await Assert.ThrowsAsync<ClerkException>(() => anonymous.Clerk.GetStringAsync("a"));
        Assert.Contains("This cluster has users", refusal.Message, StringComparison.Ordinal);

        ClusterConfiguration wrong = ClusterConfigurationFile.Read(config, ClusterSecret.Parse(_other, "It"));
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        using IHost client = builder.UseOrleansClient(own => own.UseQuorleansClustering(wrong)).Build();
        ClusterException failure = await Assert.ThrowsAsync<ClusterException>(() => client.StartAsync());
        Assert.Contains(OtherSecret, failure.Message, StringComparison.Ordinal);

        // The machine of an operator need not have the secret at the configured place.
        File.Move(PathOf("secret"), PathOf("moved"));
        Assert.Equal((0, "1\n"), await RunAsync(["--config", config, "--secret-file", PathOf("moved")], "get a\n",
            (ClusterCredentials.UserVariable, "ann"), (ClusterCredentials.PasswordVariable, "a long password")));
    }

    [Fact]
    public async Task SilosThatCannotDescribeTheCluster_ServeThroughTheGivenGateway()
    {
        int port = Ports.FindRun(2);
        using IHost earlier = BuildSilo(port, "earlier", configureSilo: static silo =>
            silo.Services.PostConfigure<GrainTypeOptions>(static types => types.Classes.Remove(typeof(DirectoryGrain))));
        await earlier.StartAsync();
        await using (ClerkConnection remote = Connect(port + 1))
        {
            await remote.Clerk.PutAsync("a", "1");
            Assert.Equal("1", await remote.Clerk.GetStringAsync("a"));
            Assert.Null(remote.Directory.Layout);
        }

        await earlier.StopAsync();
    }

    [Fact]
    public async Task AnAnnouncedAddress_ThatLeadsToAnotherCluster_IsNotUsed()
    {
        // Orleans lets a client use one other address than the announced one: the same port on loopback, as a tunnel has it.
        int port = Ports.FindRun(3), gateway = port + 2;
        IPAddress announced = IPAddress.Parse("127.0.0.2");
        using IHost stranger = BuildSilo(port, "stranger", configureSilo: silo => Announce(silo, announced));
        using IHost hidden = BuildSilo(port + 1, "hidden", configureSilo: silo => Announce(silo, IPAddress.Loopback));
        await Task.WhenAll(stranger.StartAsync(), hidden.StartAsync());
        await using (ClerkConnection remote = Connect(gateway))
        {
            await remote.Clerk.AppendAsync("a", "1");
            await HasGatewaysAsync(remote.Services!, "n1");
            await remote.Clerk.AppendAsync("a", "2");
            NodeLayout node = Assert.Single(remote.Directory.Layout!.Nodes);
            int peer = hidden.Services.GetRequiredService<NodeHost>().Self!.Peer;
            Assert.Equal(("127.0.0.2", gateway, peer), (node.GatewayHost, node.Gateway, node.Peer));
        }

        Assert.Equal("12", await hidden.Services.GetRequiredService<IClerk>().GetStringAsync("a"));
        Assert.Null(await stranger.Services.GetRequiredService<IClerk>().GetStringAsync("a"));
        await Task.WhenAll(stranger.StopAsync(), hidden.StopAsync());

        void Announce(ISiloBuilder silo, IPAddress listening) => silo.Configure<EndpointOptions>(endpoints =>
            (endpoints.AdvertisedIPAddress, endpoints.GatewayPort, endpoints.GatewayListeningEndpoint) =
            (announced, gateway, new IPEndPoint(listening, gateway)));
    }

    [Fact]
    public async Task AClientOfAnEmbeddedCluster_ReachesEachNodeDirectly()
    {
        await using EmbeddedCluster cluster = new(
            new EmbeddedClusterOptions { DataDirectory = _folder.Path, Nodes = 2, SiloPort = 0, GatewayPort = 0, Secret = _secret });
        await cluster.StartAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client => client.UseEmbeddedCluster(cluster));
        using IHost host = builder.Build();
        await host.StartAsync();
        await ReachesDirectlyAsync(host.Services, "n1", "n2");
        await host.StopAsync();
    }

    [Fact]
    public async Task AnHttpPortWithTls_AnswersTheConsoleWithTheSecret_AndTheCauseIsNamedWithoutIt()
    {
        await using EmbeddedCluster cluster = new(
            new EmbeddedClusterOptions { DataDirectory = PathOf("data"), Nodes = 1, SiloPort = 0, GatewayPort = 0 });
        ClusterCertificates certificates = new(ClusterSecret.Parse(_secret, "It"), isNode: true, TimeProvider.System);
        int port = Ports.FindRun(1);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port, listen => certificates.Secure(listen)));
        await using WebApplication web = builder.Build();
        web.MapQuorleansAdmin(cluster);
        await web.StartAsync();

        string[] http = ["--http", AddressOf(port)];
        Assert.Contains(NoSecret, (await RunAsync(http, "node list\n")).Output, StringComparison.Ordinal);
        (int status, string output) = await RunAsync([.. http, "--secret-file", Write("secret", _secret)], "node list\n");
        Assert.True(status == 0 && output.Contains("n1", StringComparison.Ordinal), output);
    }

    private static string AddressOf(int port) => FormattableString.Invariant($"127.0.0.1:{port}");

    private static ClerkConnection Connect(int gateway, Action<ClerkConnectionOptions>? configure = null)
    {
        ClerkConnectionOptions options = new() { ClusterId = ClusterOptions.DefaultClusterId, Gateways = { AddressOf(gateway) } };
        options.Clerk.OperationTimeout = Eventually.Timeout;
        configure?.Invoke(options);
        return new ClerkConnection(options, TimeProvider.System, loggers: null);
    }

    private static Task<TimeSpan> HasGatewaysAsync(IServiceProvider client, params string[] nodes) => Eventually.Holds(
        "each node has a gateway", () =>
        client.GetRequiredService<INodeGateways>().Open.Select(static gateway => gateway.Node).Distinct().Order().SequenceEqual(nodes));

    private static async Task ReachesDirectlyAsync(IServiceProvider client, params string[] nodes)
    {
        await HasGatewaysAsync(client, nodes);
        INodeLinks direct = client.GetRequiredService<INodeLinks>();
        await Eventually.Holds("each node has a direct connection", () => nodes.All(node => direct.Find(node, 0) is not null));
    }

    // Runs a script in the interactive console.
    private static async Task<(int Status, string Output)> RunAsync(string[] options, string script, params (string, string)[] variables)
    {
        await using ChildProcess console =
            await ChildProcess.StartAsync(Programs.Client, ["--timeout", "60", .. options], script, environment: variables.ToDictionary());
        return (await console.WaitAsync(), console.Output + console.Error);
    }

    private IHost BuildSilo(int port, string data, Action<QuorleansOptions>? configure = null, Action<ISiloBuilder>? configureSilo = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = _folder.Path });
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        builder.UseOrleans(silo =>
        {
            silo.ConfigureEndpoints(IPAddress.Loopback, port, port + 1);
            silo.UseQuorleans(options =>
            {
                options.DataDirectory = data;
                configure?.Invoke(options);
            });
            configureSilo?.Invoke(silo);
        });
        return builder.Build();
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private string Write(string name, string text)
    {
        File.WriteAllText(PathOf(name), text);
        return PathOf(name);
    }
}

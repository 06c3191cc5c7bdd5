using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Three nodes with TLS on every port, with the certificates of <c>Samples/cluster/make-certs.sh</c>.</summary>
public sealed class TlsTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    private string Certificates => Path.Combine(_data.Path, "certs");

    public void Dispose() => _data.Dispose();

    // One cluster for both: as long as it has no users, every client with a certificate may do everything.
    [Fact, Slow]
    public async Task EveryPort_RefusesCertificatesThatItShould_AndUsersMayDoWhatTheirRolesAllow()
    {
        NodePlace[] places = NodePlace.OnLoopback(3);
        await using HostedCluster cluster = await StartAsync(places, "\"tls\": {}, \"users\": true");
        await CertificatesAsync(cluster, places);
        await RolesAsync(cluster);
        await LostPasswordAsync(cluster);
    }

    [Fact, Slow]
    public async Task Watch_EndsWithTheReason_WhenItsUserIsRemovedOrGetsAnotherPassword()
    {
        await MakeCertificatesAsync("n1");
        await using HostedCluster cluster = new(_data.Path, nodes: 1) { HasTls = true };
        string settings = await File.ReadAllTextAsync(cluster.Config), file = Path.Combine(_data.Path, "password");
        settings = settings.Replace("\"nodes\"", "\"tls\": {}, \"users\": true, \"nodes\"", StringComparison.Ordinal);
        await File.WriteAllTextAsync(cluster.Config, settings);
        await cluster.StartAsync("n1");
        string ann = await AddAsync(cluster, null, "ann", "operate");
        ClusterCredentials app = new("app", "example-password");
        await File.WriteAllTextAsync(file, app.Password);

        string[] add = ["user", "add", "app", "--password-file", file, "--role"];
        foreach (string[] change in (string[][])[["user", "add", "app", "--role", "read"], ["user", "remove", "app"]])
        {
            await AllowsAsync(cluster, ann, [.. add, "write"]);
            await using TestClient client = await TestClient.ConnectAsync(cluster, app);
            await using TestWatch watch = new(client.Clerk, new WatchRequest { Key = "k"u8.ToArray() });
            await watch.ExpectAsync("Ready");

            // Every role may watch.
            await AllowsAsync(cluster, ann, [.. add, "read"], ["put", "k", "allowed"]);
            await watch.ExpectAsync("Put allowed");

            // The watch's call is already waiting when the user changes.
            ClientRun changed = await RunAsync(cluster, ann, change);
            Assert.True(changed.Status == 0, changed.Error);
            await AllowsAsync(cluster, ann, ["put", "k", "secret"]);
            await watch.ExpectEndAsync(ClerkError.Invalid, "The user app does not exist, or the password is wrong");
        }
    }

    [Fact, Slow]
    public async Task GrainStates_AreReadByEveryRole_AndChangedOnlyByOperators()
    {
        await MakeCertificatesAsync("n1");
        await using HostedCluster cluster = new(_data.Path, nodes: 1) { HasTls = true, HasBrowser = true };
        string settings = await File.ReadAllTextAsync(cluster.Config), file = Path.Combine(_data.Path, "states.jsonl");
        await File.WriteAllTextAsync(
            cluster.Config, settings.Replace("\"nodes\"", "\"tls\": {}, \"users\": true, \"nodes\"", StringComparison.Ordinal));
        await File.WriteAllTextAsync(file, """{"service":"shop","type":"cart","key":"a","name":"cart","state":1}""");
        await cluster.StartAsync("n1");
        string ann = await AddAsync(cluster, null, "ann", "operate");
        string bob = await AddAsync(cluster, ann, "bob", "read"), shop = await AddAsync(cluster, ann, "shop", "write");
        await AllowsAsync(cluster, ann, ["grains", "import", file], ["grains", "put", "cart", "a", "2", "--force"]);

        await RefusesAsync(
            cluster, shop, "this needs the role operate", ["grains", "put", "cart", "a", "3", "--force"],
            ["grains", "delete", "cart", "a", "--force"],
            ["grains", "import", file, "--overwrite"], ["grains", "export"], ["restore", file, "--grain", "cart/a"]);
        await AllowsAsync(cluster, bob, ["grains", "types"], ["grains", "list", "cart"], ["reminders", "list", "--json"]);
        Assert.Equal("2\n", (await RunAsync(cluster, bob, "grains", "get", "cart", "a")).Output);

        // The browser follows the same roles. A history needs that of backups.
        using TestAuthority own = new(Certificates);
        using X509Certificate2 client = own.Issue();
        Task<HttpStatusCode> BrowseAsync(string view, string? user, X509Certificate2? certificate, string? host = null) => GetAsync(
            cluster.Http("n1").Port, $"/browser?view={view}&service=shop&type=cart&key=a", certificate, user: user, host: host);
        Assert.Equal(HttpStatusCode.Forbidden, await BrowseAsync("grain", ann, null));
        Assert.Equal(HttpStatusCode.Unauthorized, await BrowseAsync("grain", null, client));
        Assert.Equal(HttpStatusCode.BadRequest, await BrowseAsync("grain", ann, client, "rebound.test"));
        Assert.Equal(HttpStatusCode.OK, await BrowseAsync("download&state=cart", bob, client));
        Assert.Equal(HttpStatusCode.OK, await BrowseAsync("jobs", bob, client));
        Assert.Equal(HttpStatusCode.Forbidden, await BrowseAsync("history", shop, client));
        Assert.Equal(HttpStatusCode.OK, await BrowseAsync("history", ann, client));
    }

    private async Task CertificatesAsync(HostedCluster cluster, NodePlace[] places)
    {
        // Prometheus and browsers compare names.
        using X509Certificate2 made = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certificates, "n1.crt"));
        Assert.All(["quorleans", "n1", "localhost", "127.0.0.1"], name => Assert.True(made.MatchesHostname(name, allowCommonName: false)));

        await SucceedsAsync(cluster, "put", "k", "v");
        await Eventually.Holds("all nodes run", async () => (await SucceedsAsync(cluster, "node", "list")).Output.Split("Running").Length == 4);

        // Each node says that it is a machine of its own, so map outputs travel.
        string inputs = Directory.CreateDirectory(Path.Combine(_data.Path, "in")).FullName, output = Path.Combine(_data.Path, "out");
        for (int i = 0; i < 9; i++) await File.WriteAllTextAsync(Path.Combine(inputs, FormattableString.Invariant($"{i}.txt")), "one two two");
        await SucceedsAsync(cluster, "mr", "run", "--app", "wordcount", "--input", inputs, "--output", output, "--reducers", "3");
        Assert.Contains("two 18", string.Join('\n', Directory.GetFiles(output).SelectMany(File.ReadAllLines)), StringComparison.Ordinal);

        // Checks that the processes use their options: without restrictions, any folder would be allowed.
        ClientRun elsewhere = await cluster.ClientAsync("mr", "run", "--app", "wordcount", "--input", inputs, "--output", Path.Combine(Path.GetTempPath(), "out"));
        Assert.True(elsewhere.Status == 1 && elsewhere.Error.Contains("is not allowed", StringComparison.Ordinal), elsewhere.Output + elsewhere.Error);

        using TestAuthority own = new(Certificates), other = new();
        using X509Certificate2 client = own.Issue(), renewedNode = own.Issue(isNode: true), expired = own.Issue(isExpired: true), expiredNode = own.Issue(isNode: true, isExpired: true), foreign = other.Issue(), foreignNode = other.Issue(isNode: true);
        int silo = places[1].FirstPort, gateway = silo + 1, http = silo + 2, peer = silo + 3;
        foreach (int port in (int[])[silo, gateway, peer])
            foreach (X509Certificate2? wrong in (X509Certificate2?[])[null, expired, expiredNode, foreign, foreignNode])
                Assert.True(await RefusesAsync(port, wrong), $"Port {port - silo} accepts {wrong?.Issuer ?? "a client without a certificate"}, valid until {wrong?.NotAfter}.");
        Assert.True(await RefusesAsync(silo, client), "A client's certificate opens the silo port.");

        // A stranger's certificate must not make a node connect to an address in it.
        using TcpListener issuer = new(IPAddress.Loopback, 0);
        issuer.Start();
        using X509Certificate2 pointing = other.Issue(isNode: true, issuerAddress: $"http://{issuer.LocalEndpoint}/ca.crt");
        foreach (int port in (int[])[silo, gateway, http, peer])
        {
            bool isRefused = await RefusesAsync(port, pointing);
            Assert.False(issuer.Pending(), $"Port {port - silo} downloads from an address in a certificate.");
            Assert.True(isRefused);
        }

        // The pages answer probes without a certificate, and nothing else.
        foreach (X509Certificate2 wrong in (X509Certificate2[])[expired, foreign]) Assert.True(await RefusesAsync(http, wrong));
        Assert.Equal(HttpStatusCode.OK, await GetAsync(http, "/readyz", null));
        foreach (string path in (string[])["/", "/status.json", "/metrics", "/admin/nodes"])
        {
            Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(http, path, null));
            Assert.Equal(HttpStatusCode.OK, await GetAsync(http, path, client));
        }

        // A client reads the list of nodes at the peer port, but takes no part in Raft.
        Assert.Equal(HttpStatusCode.OK, await GetAsync(peer, "/cluster/nodes", client));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(peer, "/cluster/raft/members", client, isPost: true));

        // New certificates are used without a restart, at every port.
        foreach (string node in cluster.Nodes) own.Write(Certificates, node, isNode: true);
        using X509Certificate2 renewed = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Certificates, "n2.crt"));
        foreach (int port in (int[])[silo, gateway, http, peer])
            await Eventually.Holds($"port {port - silo} shows the new certificate", async () =>
                await CertificateAsync(port, port == silo ? renewedNode : client) == renewed.Thumbprint,
                Expected.Of<IOException>);
        await SucceedsAsync(cluster, "get", "k");

        File.Delete(Path.Combine(Certificates, "client.crt"));
        ClientRun without = await cluster.ClientAsync("get", "k");
        Assert.Equal(2, without.Status);
        Assert.Contains("make-certs.sh", without.OneErrorLine, StringComparison.Ordinal);
        other.Write(Certificates, "client", isNode: false);
        Assert.Equal(1, (await cluster.ClientAsync("get", "k", "--timeout", "3")).Status);
        own.Write(Certificates, "client", isNode: false);
        await SucceedsAsync(cluster, "get", "k");
    }

    private async Task RolesAsync(HostedCluster cluster)
    {
        await SucceedsAsync(cluster, "put", "k", "v");
        ClientRun first = await RunAsync(cluster, null, "user", "add", "bob", "--role", "read");
        Assert.Contains("One user must have the role operate", first.OneErrorLine, StringComparison.Ordinal);
        string ann = await AddAsync(cluster, null, "ann", "operate");
        await Eventually.Holds("all nodes want a user", async () =>
        {
            ClientRun run = await RunAsync(cluster, null, "put", "k", "nobody");
            return run.Status == 1 && run.Error.Contains("QUORLEANS_USER", StringComparison.Ordinal);
        });
        string bob = await AddAsync(cluster, ann, "bob", "read"), shop = await AddAsync(cluster, ann, "shop", "write");

        await AllowsAsync(cluster, bob, ["get", "k"], ["scan"], ["status"], ["node", "list"], ["mr", "list"], ["shards"]);
        await RefusesAsync(cluster, bob, "User bob has the role read", ["put", "k", "x"], ["del", "k"], ["node", "stop", "n2"], ["user", "list"], ["backup", "-"], ["join", "2", "n1,n2,n3"]);
        await AllowsAsync(cluster, shop, ["put", "k", "w"], ["append", "k", "w"]);
        await RefusesAsync(cluster, shop, "User shop has the role write", ["node", "remove", "n2", "--force"], ["mr", "run", "--app", "wordcount", "--input", cluster.Config, "--output", Path.Combine(_data.Path, "out")]);
        await RefusesAsync(cluster, "bob:wrong", "the password is wrong", ["get", "k"]);

        // The leader itself needs no transfer, and the autopilot may move the leadership to the next node between two commands.
        List<ClientRun> transfers = [];
        foreach (string node in cluster.Nodes) transfers.Add(await RunAsync(cluster, shop, "transfer-leader", "g1", node));
        Assert.Contains(transfers, static run => run.Error.Contains("User shop has the role write", StringComparison.Ordinal));

        // Nodes still recognize each other, also one that starts later.
        await cluster.KillAsync("n1");
        await AllowsAsync(cluster, shop, ["put", "k", "after"]);
        await cluster.StartAsync("n1");
        await AllowsAsync(cluster, ann, ["user", "remove", "shop"], ["user", "list"]);
        await AllowsAsync(cluster, ann, ["transfer-leader", "g1", "n1"]);
        await Eventually.Holds("the removed user is refused", async () => (await RunAsync(cluster, shop, "get", "k")).Error.Contains("user shop", StringComparison.Ordinal));
        Assert.Equal(new ClientRun(0, "after\n", ""), await RunAsync(cluster, bob, "get", "k"));
    }

    private static async Task LostPasswordAsync(HostedCluster cluster)
    {
        ClientRun asClient = await RunAsync(cluster, null, "user", "add", "ann", "--role", "operate", "--as-node", "client");
        Assert.Contains("only a node may send this request", asClient.OneErrorLine, StringComparison.Ordinal);
        string ann = await AddAsync(cluster, null, "ann", "operate", "--as-node", "n2");
        Assert.Equal(new ClientRun(0, "bob is removed\n", ""), await RunAsync(cluster, ann, "user", "remove", "bob"));
        Assert.Contains("that was the last user", (await RunAsync(cluster, ann, "user", "remove", "ann")).Error, StringComparison.Ordinal);
    }

    private static async Task<string> AddAsync(HostedCluster cluster, string? by, string name, string role, params string[] options)
    {
        ClientRun run = await RunAsync(cluster, by, ["user", "add", name, "--role", role, "--json", .. options]);
        Assert.True(run.Status == 0, run.Error);
        return $"{name}:{JsonElement.Parse(run.Output).GetProperty("password").GetString()}";
    }

    private static async Task AllowsAsync(HostedCluster cluster, string user, params string[][] commands)
    {
        ClientRun run = await RunAllAsync(cluster, user, commands);
        Assert.True(run is { Status: 0, Error: "" }, run.Output + run.Error);
    }

    private static async Task RefusesAsync(HostedCluster cluster, string user, string why, params string[][] commands)
    {
        ClientRun run = await RunAllAsync(cluster, user, commands);
        Assert.True(run.Error.Split(why).Length == commands.Length + 1, run.Output + run.Error);
    }

    private static async Task<ClientRun> RunAllAsync(HostedCluster cluster, string user, string[][] commands)
    {
        List<ClientRun> runs = [];
        foreach (string[] command in commands) runs.Add(await RunAsync(cluster, user, command));
        return new ClientRun(runs.Max(static run => run.Status), string.Concat(runs.Select(static run => run.Output)), string.Concat(runs.Select(static run => run.Error)));
    }

    // A client reads its user from the environment. The clusters of other tests have no users, and accept any.
    private static async Task<ClientRun> RunAsync(HostedCluster cluster, string? user, params string[] arguments)
    {
        string[]? login = user?.Split(':');
        Environment.SetEnvironmentVariable(ClusterCredentials.UserVariable, login?[0]);
        Environment.SetEnvironmentVariable(ClusterCredentials.PasswordVariable, login?[1]);
        try
        {
            return await cluster.ClientAsync(arguments);
        }
        finally
        {
            Environment.SetEnvironmentVariable(ClusterCredentials.UserVariable, null);
            Environment.SetEnvironmentVariable(ClusterCredentials.PasswordVariable, null);
        }
    }

    private async Task<HostedCluster> StartAsync(NodePlace[] places, string settings)
    {
        await MakeCertificatesAsync("n1", "n2", "n3");
        HostedCluster cluster = new(_data.Path, places) { HasTls = true, MapReduce = node => new MapReduceOptions { Machine = node, OutputRoots = [_data.Path] } };
        await File.WriteAllTextAsync(cluster.Config, (await File.ReadAllTextAsync(cluster.Config)).Replace("\"nodes\"", $"{settings},\n  \"nodes\"", StringComparison.Ordinal));
        await cluster.StartAsync("n1", "n2", "n3");
        return cluster;
    }

    private static async Task<ClientRun> SucceedsAsync(HostedCluster cluster, params string[] arguments)
    {
        ClientRun run = await cluster.ClientAsync(arguments);
        Assert.True(run.Status == 0, $"{string.Join(' ', arguments)}: {run.Output}{run.Error}");
        return run;
    }

    private async Task MakeCertificatesAsync(params string[] nodes)
    {
        string script = Path.GetFullPath("../../Samples/cluster/make-certs.sh", Path.GetDirectoryName(Programs.SiloProject)! + "/x");
        using Process process = Process.Start(new ProcessStartInfo("bash", [script, .. nodes]) { RedirectStandardOutput = true, Environment = { ["CERTS"] = Certificates } })!;
        string said = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, said);
    }

    // With TLS 1.3 the client's handshake is complete before the server looks at its certificate. So the end of the connection is the answer.
    private static async Task<bool> RefusesAsync(int port, X509Certificate2? certificate)
    {
        using TcpClient connection = new();
        await connection.ConnectAsync(IPAddress.Loopback, port);
        await using SslStream tls = new(connection.GetStream(), false, static (_, certificate, _, _) => certificate is not null);
        using CancellationTokenSource limit = new(Timeout);
        try
        {
            SslStreamCertificateContext? own = certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true);
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "localhost", ClientCertificateContext = own }, limit.Token);
            return await tls.ReadAsync(new byte[1], limit.Token) == 0;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private static async Task<string?> CertificateAsync(int port, X509Certificate2 own)
    {
        using TcpClient connection = new();
        await connection.ConnectAsync(IPAddress.Loopback, port);
        await using SslStream tls = new(connection.GetStream(), false, static (_, certificate, _, _) => certificate is not null);
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "localhost", ClientCertificates = [own] });
        return (tls.RemoteCertificate as X509Certificate2)?.Thumbprint;
    }

    private static async Task<HttpStatusCode> GetAsync(
        int port, string path, X509Certificate2? certificate, bool isPost = false, string? user = null, string? host = null)
    {
        using HttpClient http = new(new SocketsHttpHandler
        {
            UseProxy = false, SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null, ClientCertificates = certificate is null ? [] : [certificate] },
        });
        using HttpRequestMessage request = new(isPost ? HttpMethod.Post : HttpMethod.Get, new Uri(string.Create(CultureInfo.InvariantCulture, $"https://127.0.0.1:{port}{path}")));
        request.Headers.Host = host;
        if (user is not null) request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(user)));
        if (path.StartsWith("/cluster", StringComparison.Ordinal))
        {
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
            request.Headers.Add("Quorleans-Protocol", "1");
            request.Headers.Add("Quorleans-Cluster", "test");
            if (isPost) request.Content = new ByteArrayContent([1]) { Headers = { ContentType = new MediaTypeHeaderValue("application/octet-stream") } };
        }

        using HttpResponseMessage response = await http.SendAsync(request);
        return response.StatusCode;
    }
}

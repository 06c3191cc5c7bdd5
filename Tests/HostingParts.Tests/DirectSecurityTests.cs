using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.HostingParts.Tests.World;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;
using static Quorleans.HostingParts.Tests.ClientConnectionTests;

namespace Quorleans.HostingParts.Tests;

/// <summary>The checks of certificates and roles on a direct connection.</summary>
public sealed class DirectSecurityTests : IAsyncDisposable
{
    private const string Group = "g1";
    private readonly NodeFolder _folder = new();
    private readonly ClusterSecret _secret = NewSecret();
    private readonly FakeTimeProvider _handshakes = new();
    private readonly Lines _log = new();
    private TableNode? _node;

    private TableNode Node => _node!;

    private Uri Address => Node.Peers.Configuration.Nodes[0].PeerUri;

    private ClusterCertificates Client => new(_secret, isNode: false, TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        if (_node is not null) await _node.DisposeAsync();
        _folder.Dispose();
    }

    [Fact, Slow]
    public async Task RaftsMessages_NeedANodesCertificate()
    {
        await StartAsync();
        Guid id = Node.Peers.ClusterId!.Value;
        Assert.True((await NodeTransport.ConnectAsync(new("n1", Address, Node.Peers.Certificates), id, default))!.IsOpen);
        DirectConnectionException refusal =
            await Assert.ThrowsAsync<DirectConnectionException>(() => NodeTransport.ConnectAsync(new("n1", Address, Client), id, default));
        Assert.Contains("Only a node may send Raft's messages", refusal.Message, StringComparison.Ordinal);
        await _log.HasAsync("Only a node may send Raft's messages");
    }

    [Fact, Slow]
    public async Task ACertificateThatAClientHasSigned_IsNotANodes()
    {
        using TestAuthority root = new(), client = new(root, isForClients: true);
        using TestDirectory files = TestDirectory.OnDisk();
        await File.WriteAllTextAsync(Path.Combine(files.Path, "ca.crt"), root.Pem);
        root.Write(files.Path, "n1", isNode: true);
        client.Write(files.Path, "client", isNode: true);
        TlsConfiguration tls = new()
        {
            Authority = Path.Combine(files.Path, "ca.crt"),
            Certificate = Path.Combine(files.Path, "{name}.crt"),
            Key = Path.Combine(files.Path, "{name}.key"),
        };
        await StartAsync(cluster => cluster with { Secret = null, Tls = tls.For("n1") });
        DirectTarget target = new("n1", Address, new ClusterCertificates(tls, TimeProvider.System));
        await Assert.ThrowsAsync<AuthenticationException>(() => NodeTransport.ConnectAsync(target, Node.Peers.ClusterId!.Value, default));
        await _log.HasAsync("refused");
        Assert.Contains("is not a node's", _log.ToString(), StringComparison.Ordinal);
    }

    [Fact, Slow]
    public async Task AnotherSecret_IsRefused_WithTheCauseOnBothSides()
    {
        await StartAsync();
        ClusterCertificates stranger = new(NewSecret(), isNode: false, TimeProvider.System);
        AuthenticationException refusal = await Assert.ThrowsAsync<AuthenticationException>(() => ConnectAsync(stranger));
        Assert.Contains("the peer has another secret", refusal.Message, StringComparison.Ordinal);

        // This client accepts the node, so only the node can refuse.
        string common = ClusterSecret.Create();
        await StartAsync(cluster => cluster.WithSecret(ClusterSecret.Parse(common, "It"), TlsMode.Require));
        ClusterSecret both = ClusterSecret.Parse($"{ClusterSecret.Create()},{common}", "It");
        ClusterCertificates early = new(both, isNode: false, TimeProvider.System);
        refusal = await Assert.ThrowsAsync<AuthenticationException>(() => ConnectAsync(early));
        Assert.Contains("it refuses this process's secret", refusal.Message, StringComparison.Ordinal);
        await _log.HasAsync("the peer has another secret");
    }

    [Fact, Slow]
    public async Task APeerWithoutACertificate_IsRefused()
    {
        await StartAsync();
        await using SslStream tls = new(await OpenAsync(), false, static (_, server, _, _) => server is not null);
        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "", CertificateChainPolicy = CertificateTrust.OfflinePolicy(), ApplicationProtocols = [DirectProtocol.Alpn],
            });
            Assert.Null(DirectProtocol.Greet(tls, DirectProtocol.ClientGreeting));
        }
        catch (AuthenticationException)
        {
            // Before TLS 1.3 the handshake itself fails.
        }

        await _log.HasAsync("without a certificate");
    }

    [Theory, Slow]
    [InlineData(TlsMode.Require, false, "It needs the cluster's secret")]
    [InlineData(TlsMode.Prefer, false, null)]
    [InlineData(TlsMode.Allow, false, null)]
    [InlineData(TlsMode.Allow, true, "The application uses Orleans' TLS")]
    public async Task APlainConnection_IsAdmittedOnlyByTheMode(TlsMode mode, bool hasApplicationTls, string? cause)
    {
        await StartAsync(cluster => cluster.WithSecret(_secret, mode) with { HasApplicationTls = hasApplicationTls });
        Assert.True((await ConnectAsync(Client)).IsOpen);
        Exception? refusal = await Record.ExceptionAsync(() => ConnectAsync(null));
        Assert.Equal(cause is null, refusal is null);
        if (cause is null) return;
        Assert.Contains(cause, Assert.IsType<DirectConnectionException>(refusal).Message, StringComparison.Ordinal);
        await _log.HasAsync(cause);
    }

    [Fact]
    public async Task AClient_OpensNoPlainConnection_AfterAFailedHandshake_OrWithTheApplicationsTls()
    {
        await StartAsync(_ => _folder.Cluster("n1"));
        using PeerClient secured = new(_folder.Cluster("n1").WithSecret(_secret, TlsMode.Prefer), TimeProvider.System);
        using PeerClient guest = new(_folder.Cluster("n1") with { HasApplicationTls = true }, TimeProvider.System);
        using PeerClient plain = new(_folder.Cluster("n1"), TimeProvider.System);
        Lines log = new();
        using ClientConnections withTls = new(secured, log), ofGuest = new(guest), withoutTls = new(plain);
        await Eventually.Holds("a plain client has a connection, and the handshake has failed", () =>
        {
            Assert.Null(withTls.Find("n1", 0) ?? ofGuest.Find("n1", 0));
            return withoutTls.Find("n1", 0) is not null && log.Count("Does the node have the secret") > 0;
        });
        Assert.Null(withTls.Find("n1", 0) ?? ofGuest.Find("n1", 0));
    }

    [Fact]
    public async Task ANodeThatSpeaksOnlyHttpWithTls_HasNoDirectConnections()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            new ClusterCertificates(_secret, isNode: true, TimeProvider.System).Secure(listen);
        }));
        await using WebApplication earlier = builder.Build();
        await earlier.StartAsync();
        Assert.Null(await ClientConnection.ConnectAsync(new("n1", new Uri(earlier.Urls.Single()), Client), "test", null, default));
    }

    [Fact, Slow]
    public async Task StalledHandshakes_AreLimitedInNumberAndTime_AndDelayNobody()
    {
        await StartAsync();
        List<NetworkStream> stalled = [];
        try
        {
            for (int i = 0; i <= PendingHandshakes.Maximum; i++)
            {
                stalled.Add(await OpenAsync());
                // The beginning of a record. Every eighth names the protocol, so its handshake has begun on a thread.
                byte[] hello = [0x16, 0x03, 0x01, 0x01, 0x00, .. i % 8 == 0 ? DirectProtocol.Alpn.Protocol.Span : []];
                await stalled[i].WriteAsync(hello);
            }

            await IsClosedAsync(stalled[0]);
            await _log.HasAsync("unfinished handshakes");
            ClientConnection connection = await ConnectAsync(Client);
            Assert.False(stalled[^1].Socket.Poll(TimeSpan.Zero, SelectMode.SelectRead));

            _handshakes.Advance(ClusterCertificates.HandshakeTimeout);
            await Task.WhenAll(stalled.Select(IsClosedAsync));
            await _log.HasAsync("did not end within 5 s");
            Assert.Equal(OutcomeStatus.Ok, (await connection.SubmitAsync(Group, Put("a", "1"))).Status);
        }
        finally
        {
            stalled.ForEach(static stream => stream.Dispose());
        }
    }

    [Fact, Slow]
    public async Task EachBatch_NeedsItsRole_AlsoAfterTheUsersHaveChanged()
    {
        await StartAsync(static cluster => cluster with { HasUsers = true });
        ClientConnection ann = await ConnectAsync(Client, "ann"), nobody = await ConnectAsync(Client);
        Assert.Equal(OutcomeStatus.Unavailable, (await nobody.SubmitAsync(Group, Get("a"))).Status);
        SetUsers(1);
        Assert.Equal(OutcomeStatus.Ok, (await nobody.SubmitAsync(Group, Put("a", "1"))).Status);

        SetUsers(2, ("ann", UserRole.Read));
        Assert.Equal((OperationStatus.Ok, "1"), ValueOf(await ann.SubmitAsync(Group, Get("a"))));
        IsForbidden("This cluster has users", await nobody.SubmitAsync(Group, Get("a")));
        IsForbidden("needs the role write", await ann.SubmitAsync(Group, Put("a", "2")));
        SubmitReply[] both = await Task.WhenAll(await ann.SubmitAsync(new SubmitRequests([Group, Group], [Get("a"), Put("a", "2")])));
        Assert.All(both, static reply => IsForbidden("needs the role write", reply));
        ClientConnection wrong = await ConnectAsync(Client, "ann", "another");
        IsForbidden("the password is wrong", await wrong.SubmitAsync(Group, Get("a")));

        SetUsers(3, ("ann", UserRole.Operate));
        Assert.Equal(OutcomeStatus.Ok, (await ann.SubmitAsync(Group, Put("a", "3"))).Status);
        IsForbidden("Only nodes", await ann.SubmitAsync(GroupNames.Members, new SubmitRequest(0, isQuery: true, MembersCodec.ReadUsers())));

        SetUsers(4, ("bob", UserRole.Read));
        IsForbidden("ann does not exist", await ann.SubmitAsync(Group, Get("a")));
        IsForbidden("ann does not exist", await ann.AwaitAsync(1));
        ClientConnection silo = await ConnectAsync(Node.Peers.Certificates);
        Assert.Equal((OperationStatus.Ok, "3"), ValueOf(await silo.SubmitAsync(Group, Get("a"))));
    }

    [Fact, Slow]
    public async Task ALateResponse_GoesOnlyToItsUser()
    {
        await StartAsync(static cluster => cluster with { HasUsers = true });
        SetUsers(1, ("ann", UserRole.Write), ("bob", UserRole.Operate));
        ClientConnection ann = await ConnectAsync(Client, "ann"), bob = await ConnectAsync(Client, "bob");
        // The node never waits for delayed batches, so their responses are late.
        Node.Service.DelayOfWrites = static (_, _) => 500;
        long ticket = 0;
        await Eventually.Holds("a response is late", async () =>
        {
            byte[][] frames = [ClientCodec.Encode(Group, Put("a", "1")), ClientCodec.Encode(Group, Put("b", "1"))];
            return ClientCodec.TryReadLate((await ann.SendBatchAsync(frames))[0], out ticket);
        });
        Assert.Equal(OutcomeStatus.Unknown, (await bob.AwaitAsync(ticket)).Status);
        Assert.Equal(OutcomeStatus.Ok, (await ann.AwaitAsync(ticket)).Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_DoNotBlock_AndArriveInOrder_WhileThePeerDoesNotRead(bool hasTls)
    {
        const int Messages = 40, Bytes = 1 << 20, Header = 16;
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        DirectTarget target = new("n1", new Uri($"http://{listener.LocalEndpoint}"), hasTls ? Client : null);
        Task<OutgoingConnection?> connecting = Dialer.ConnectAsync(
            target, DirectProtocol.RaftGreeting.ToArray(),
            static channel => new OutgoingConnection(channel, TimeProvider.System, static () => TimeSpan.MaxValue, null, Bytes), default);
        NetworkStream accepted = new(await listener.AcceptSocketAsync(), ownsSocket: true);
        await using Stream peer = hasTls ? new SslStream(accepted) : accepted;
        SslServerAuthenticationOptions options = new() { ApplicationProtocols = [DirectProtocol.Alpn] };
        new ClusterCertificates(_secret, isNode: true, TimeProvider.System).Prepare(options);
        if (peer is SslStream tls) await tls.AuthenticateAsServerAsync(options);
        byte[] message = new byte[Header + Bytes];
        await peer.ReadExactlyAsync(message.AsMemory(0, DirectProtocol.GreetingBytes));
        await peer.WriteAsync(message.AsMemory(0, DirectProtocol.GreetingBytes));
        OutgoingConnection connection = (await connecting.WaitAsync(Eventually.Timeout))!;

        byte[][] frames = [.. Enumerable.Range(0, Messages).Select(static _ => RandomNumberGenerator.GetBytes(Bytes))];
        Task<byte[]>[] responses = await Task.Run(() => Array.ConvertAll(frames, connection.SendAsync)).WaitAsync(Eventually.Timeout);
        for (int i = 0; i < Messages; i++)
        {
            await peer.ReadExactlyAsync(message).AsTask().WaitAsync(Eventually.Timeout);
            await peer.WriteAsync(message); // the same message as a response
            Assert.True(frames[i].AsSpan().SequenceEqual(message.AsSpan(Header)));
            byte[] response = await responses[i].WaitAsync(Eventually.Timeout);
            Assert.True(frames[i].AsSpan().SequenceEqual(response));
        }
    }

    private static ClusterSecret NewSecret() => ClusterSecret.Parse(ClusterSecret.Create(), "It");

    private static void IsForbidden(string cause, SubmitReply reply)
    {
        Assert.Equal((OutcomeStatus.Invalid, true), (reply.Status, reply.IsForbidden));
        Assert.Contains(cause, reply.Error, StringComparison.Ordinal);
    }

    private static async Task IsClosedAsync(NetworkStream stream)
    {
        try
        {
            await stream.CopyToAsync(Stream.Null).WaitAsync(Eventually.Timeout);
        }
        catch (IOException)
        {
            // The port has reset the connection.
        }
    }

    /// <summary>Starts the node with the secret; ends it first if it runs.</summary>
    private async Task StartAsync(Func<ClusterConfiguration, ClusterConfiguration>? change = null)
    {
        if (Atomic.Take(ref _node) is { } running) await running.DisposeAsync();
        ClusterConfiguration cluster = _folder.Cluster("n1").WithSecret(_secret, TlsMode.Require);
        _node = await TableNode.StartAsync(change?.Invoke(cluster) ?? cluster, "n1", NodesAnswer.None, _handshakes);
        _node.Peers.Refusals.Logger = _log;
        await _node.Opened.WaitAsync(Eventually.Timeout);
        await Eventually.Holds(
            $"{Group} is served", async () => (await Node.Service.SubmitAsync(Group, Put("ready", ""))).Status == OutcomeStatus.Ok);
    }

    private void SetUsers(long version, params (string Name, UserRole Role)[] users) => Node.Users!.Learn(new UsersAnswer(
        version, new byte[32], [.. users.Select(static user => new ClusterUser(user.Name, (int)user.Role, Password.Hash("right", 1)))]));

    private Task<NetworkStream> OpenAsync() => ClusterCertificates.ConnectAsync(new DnsEndPoint("127.0.0.1", Address.Port), default);

    private async Task<ClientConnection> ConnectAsync(ClusterCertificates? certificates, string? user = null, string password = "right") =>
        (await ClientConnection.ConnectAsync(new("n1", Address, certificates), "test", user is null ? null : new(user, password), default)
            .WaitAsync(Eventually.Timeout))!;

    private sealed class Lines : ILogger
    {
        private readonly ConcurrentQueue<string> _lines = [];

        public int Count(string text) => _lines.Count(line => line.Contains(text, StringComparison.Ordinal));

        public Task<TimeSpan> HasAsync(string text) => Eventually.Holds($"the log says: {text}", () => Count(text) > 0);

        public override string ToString() => string.Join('\n', _lines);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> format) =>
            _lines.Enqueue(format(state, exception));
    }
}

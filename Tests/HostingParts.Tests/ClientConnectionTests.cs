using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorleans.Clerk;
using Quorleans.HostingParts.Tests.World;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

/// <summary>The connections by which clients read and write.</summary>
public sealed class ClientConnectionTests
{
    private const string Cluster = "test", Group = "g1";

    // A single node stays the leader on a stalled machine, too.
    private const int OneNode = 1;
    private static uint _clients;

    [Theory, Slow]
    [InlineData(false)]
    [InlineData(true)]
    public async Task TheLeader_ExecutesWritesAndReads(bool hasTls)
    {
        await using TableCluster cluster = await TableCluster.StartAsync(OneNode, hasTls);
        string leader = await LeaderAsync(cluster);
        ClientConnection link = await ConnectAsync(cluster, leader);
        SubmitReply put = await link.SubmitAsync(Group, Put("a", "1"));
        Assert.Equal((OutcomeStatus.Ok, null, null), (put.Status, put.LeaderHint, put.Error));
        Assert.Equal((OperationStatus.Ok, "1"), ValueOf(await link.SubmitAsync(Group, Get("a"))));

        SubmitRequests batches = new([Group, "g9", Group], [Put("b", "2"), Put("b", "2"), Get("a")]);
        SubmitReply[] replies = await Task.WhenAll(await link.SubmitAsync(batches));
        Assert.Equal([OutcomeStatus.Ok, OutcomeStatus.Unavailable, OutcomeStatus.Ok], replies.Select(static reply => reply.Status));
        Assert.Equal((OperationStatus.Ok, "1"), ValueOf(replies[2]));
        Assert.Equal(OutcomeStatus.Unknown, (await link.AwaitAsync(12345)).Status);
    }

    [Fact]
    public async Task ASlowBatch_GetsNoTicketWhenItIsAlone_AndDoesNotDelayAnotherBatch()
    {
        await using TableCluster cluster = await TableCluster.StartAsync(OneNode);
        string leader = await LeaderAsync(cluster);
        ClientConnection link = await ConnectAsync(cluster, leader);
        // Longer than a call with several batches waits.
        cluster[leader].Service.DelayOfWrites = static (_, _) => 100;
        byte[] response = await link.SendAsync(ClientCodec.Encode(Group, Put("a", "1")));
        Assert.False(ClientCodec.TryReadLate(response, out _));
        Assert.Equal(OutcomeStatus.Ok, ClientCodec.Read(response).Status);

        cluster[leader].Service.DelayOfWrites = static (group, _) => group == "g9" ? int.MaxValue : 0;
        Task<SubmitReply>[] replies = await link.SubmitAsync(new SubmitRequests(["g9", Group], [Put("a", "2"), Put("a", "2")]));
        Assert.Equal(OutcomeStatus.Ok, (await replies[1]).Status);
        Assert.False(replies[0].IsCompleted);
        link.Close();
        await Assert.ThrowsAsync<IOException>(() => replies[0]);
    }

    [Fact, Slow]
    public async Task AFollower_NamesTheLeader()
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        // A leader commits with one follower, so the other may not have heard of it yet.
        await Eventually.Holds("a follower names the leader", async () =>
        {
            string leader = await LeaderAsync(cluster);
            ClientConnection link = await ConnectAsync(cluster, leader == "n1" ? "n2" : "n1");
            SubmitReply reply = await link.SubmitAsync(Group, Put("a", "1"));
            link.Close();
            return reply.Status == OutcomeStatus.NotLeader && reply.LeaderHint == leader;
        });
    }

    [Fact]
    public async Task WrongRequests_AreRefused_AndTheLinkStaysOpen()
    {
        await using TableCluster cluster = await TableCluster.StartAsync(OneNode);
        ClientConnection link = await ConnectAsync(cluster, await LeaderAsync(cluster));
        SubmitReply reply = await link.SubmitAsync(Group, new SubmitRequest(0, isQuery: false, [1, 2, 3]));
        Assert.Equal(OutcomeStatus.Invalid, reply.Status);
        Assert.NotEmpty(reply.Error!);
        Assert.Equal(OutcomeStatus.Ok, (await link.SubmitAsync(Group, Put("a", "1"))).Status);
    }

    [Theory, Slow]
    [InlineData("n1", "other")]
    [InlineData("n2", Cluster)]
    public async Task AnotherNodeOrCluster_IsRefused(string node, string name)
    {
        await using TableCluster cluster = await TableCluster.StartAsync();
        Uri place = cluster.Configuration.Find("n1").PeerUri;
        DirectConnectionException refusal = await Assert.ThrowsAsync<DirectConnectionException>(
            () => ClientConnection.ConnectAsync(new(node, place), name, null, default).WaitAsync(Eventually.Timeout));
        Assert.True(refusal.IsOtherNode);
    }

    [Fact]
    public async Task ANodeWithTooManyLinks_GivesNone()
    {
        (Task<ClientConnection?> connecting, Socket accepted) = await GreetAsync();
        accepted.Shutdown(SocketShutdown.Send);
        Assert.Null(await connecting.WaitAsync(Eventually.Timeout));
        accepted.Dispose();
    }

    [Fact]
    public async Task Requests_Fail_WhenTheNodeEnds()
    {
        (Task<ClientConnection?> connecting, Socket accepted) = await GreetAsync();
        byte[] hello = new byte[DirectProtocol.ClientGreeting.Length + 16 + ClientCodec.Hello(Cluster, "n1").Length];
        for (int count = 0; count < hello.Length;) count += await accepted.ReceiveAsync(hello.AsMemory(count));
        accepted.Send(hello.AsSpan(DirectProtocol.ClientGreeting.Length)); // the same message as an answer
        ClientConnection link = (await connecting.WaitAsync(Eventually.Timeout))!;
        Task<SubmitReply> one = link.SubmitAsync(Group, Put("a", "1"));
        Task several = link.SubmitAsync(new SubmitRequests([Group, Group], [Put("a", "1"), Put("b", "1")]));
        accepted.Close();
        await Assert.ThrowsAsync<IOException>(() => one.WaitAsync(Eventually.Timeout));
        await Assert.ThrowsAsync<IOException>(() => several.WaitAsync(Eventually.Timeout));
        Assert.False(link.IsOpen);
    }

    [Fact]
    public void Answers_KeepAllTheirFields()
    {
        SubmitReply refused = Copy(new SubmitReply(OutcomeStatus.Invalid, default) { Error = "Nö.", IsForbidden = true });
        Assert.Equal((OutcomeStatus.Invalid, "Nö.", true, null, 0), (refused.Status, refused.Error, refused.IsForbidden, refused.LeaderHint, refused.Result.Length));
        SubmitReply busy = Copy(new SubmitReply(OutcomeStatus.Busy, new byte[] { 1, 2 }) { LeaderHint = "", LogTimeMs = long.MaxValue, RetryAfterMs = 70 });
        Assert.Equal((OutcomeStatus.Busy, "", long.MaxValue, 70, null, false), (busy.Status, busy.LeaderHint, busy.LogTimeMs, busy.RetryAfterMs, busy.Error, busy.IsForbidden));
        Assert.Equal([1, 2], busy.Result.ToArray());
        Assert.True(ClientCodec.TryReadLate(ClientCodec.Late(-5), out long ticket));
        Assert.Equal(-5, ticket);
        // This answer begins like a question, and is as long.
        byte[] unknown = ClientCodec.Encode(new SubmitReply(OutcomeStatus.Unknown, default) { LeaderHint = "n2", LogTimeMs = 20_000 });
        Assert.Equal((9, true, false),
            (unknown.Length, ClientCodec.TryReadQuestion(unknown, out _), ClientCodec.TryReadLate(unknown, out _)));
    }

    [Theory]
    [InlineData(new byte[] { })]
    [InlineData(new byte[] { 1 })]
    [InlineData(new byte[] { 1, 0, 5, 1 })]
    [InlineData(new byte[] { 9, 0, 0 })]
    public void MalformedFrames_AreNoBatches(byte[] frame) => Assert.False(ClientCodec.TryRead(frame, out _, out _));

    /// <summary>Connects a client to a node that has only answered the greeting.</summary>
    private static async Task<(Task<ClientConnection?> Client, Socket Node)> GreetAsync()
    {
        using TcpListener node = new(IPAddress.Loopback, 0);
        node.Start();
        Uri place = new UriBuilder(Uri.UriSchemeHttp, "127.0.0.1", ((IPEndPoint)node.LocalEndpoint).Port).Uri;
        Task<ClientConnection?> client = ClientConnection.ConnectAsync(new("n1", place), Cluster, null, default);
        Socket accepted = await node.AcceptSocketAsync();
        accepted.Send(DirectProtocol.ClientGreeting);
        return (client, accepted);
    }

    private static SubmitReply Copy(SubmitReply reply) => ClientCodec.Read(ClientCodec.Encode(reply));

    private static async Task<ClientConnection> ConnectAsync(TableCluster cluster, string node) =>
        (await ClientConnection.ConnectAsync(
            new(node, cluster.Configuration.Find(node).PeerUri, cluster.Peers().Certificates), Cluster, null, default)
            .WaitAsync(Eventually.Timeout))!;

    private static async Task<string> LeaderAsync(TableCluster cluster)
    {
        string leader = "";
        await Eventually.Holds($"{Group} has a leader that has committed", async () =>
        {
            foreach (ConfiguredNode node in cluster.Configuration.Nodes)
                if (await cluster[node.Name].StateAsync(Group) is { Role: RaftRole.Leader } state && state.Applied >= state.Commit && state.Commit.Value > 0) leader = node.Name;
            return leader.Length > 0;
        });
        return leader;
    }

    internal static SubmitRequest Put(string key, string value)
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(new ClientId(Interlocked.Increment(ref _clients)));
        Assert.True(batch.TryAdd(new WriteOperation { Kind = OperationKind.Put, Sequence = 1, Floor = 0, DeadlineMs = 1_000_000, Key = Encoding.ASCII.GetBytes(key), Value = Encoding.ASCII.GetBytes(value) }));
        return new SubmitRequest(0, isQuery: false, batch.ToArray());
    }

    internal static SubmitRequest Get(string key)
    {
        ReadBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin();
        Assert.True(batch.TryAdd(ReadOperation.Get(Encoding.ASCII.GetBytes(key))));
        return new SubmitRequest(0, isQuery: true, batch.ToArray());
    }

    internal static (OperationStatus Status, string Value) ValueOf(SubmitReply reply)
    {
        Assert.Equal(OutcomeStatus.Ok, reply.Status);
        ResultBatchReader results = new(reply.Result);
        Assert.True(results.TryRead(out OperationResult result));
        return (result.Status, Encoding.ASCII.GetString(result.Value.Span));
    }
}

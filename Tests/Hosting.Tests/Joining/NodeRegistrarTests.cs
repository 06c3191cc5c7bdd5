using System.Net;
using Orleans.Configuration;
using Quorleans.KeyValue.Members;
using Silo = Quorleans.Tests.Shared.Clusters.ApplicationSilos.Silo;

namespace Quorleans.Hosting.Tests;

public sealed class NodeRegistrarTests
{
    // The senders are values: no request leaves the process, and every registered address is one of the test's own ports.
    private static readonly IPAddress Elsewhere = IPAddress.Parse("198.51.100.7");

    [Fact, Slow]
    public async Task Requests_GetOneNameForEachAddress_AndStrangersNone()
    {
        await using ApplicationSilos silos = new();
        Silo silo = await silos.Begin("a").StartedAsync();
        NodeRegistrar registrar = new(silo.Node.Peers, silo.Node.Members);
        JoinRequest[] requests = [.. Enumerable.Range(1, 4).Select(i => new JoinRequest(null, "127.0.0.1", silos.Port + i))];
        await RefusedAsync(requests[0], new PeerSender(Elsewhere, HasTls: false), "only with TLS");
        await RefusedAsync(requests[0] with { Host = "localhost" }, default, "only with TLS");
        await RefusedAsync(requests[0], new PeerSender(Elsewhere, HasTls: true), "other machines cannot reach it");
        await RefusedAsync(requests[0] with { Port = 0 }, default, "address is invalid");
        await RefusedAsync(requests[0] with { Node = "../x" }, default, "name is invalid");
        Assert.Empty((await silo.Node.Members.ReadNodesAsync(TestContext.Current.CancellationToken)).Nodes);

        string[] names = await AdmitAsync(requests);
        Assert.Equal(["n2", "n3", "n4", "n5"], names.Order());
        Assert.Equal(names, await AdmitAsync(requests));
        await RefusedAsync(requests[0] with { Node = "other" }, default, $"is the address of node '{names[0]}'");
        await silo.Node.Members.ExecuteAsync(new RemoveNode(names[0]), TestContext.Current.CancellationToken);
        await RefusedAsync(requests[0] with { Node = names[0] }, default, "was removed");
        Assert.Equal("n6", (await registrar.AdmitAsync(requests[0], default)).Node);

        Task<string[]> AdmitAsync(JoinRequest[] all) =>
            Task.WhenAll(all.Select(async request => (await registrar.AdmitAsync(request, default)).Node));

        async Task RefusedAsync(JoinRequest request, PeerSender sender, string reason)
        {
            PeerException refusal = await Assert.ThrowsAsync<PeerException>(() => registrar.AdmitAsync(request, sender));
            Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("Join needs the cluster's Secret", "127.0.0.1", false, false)]
    [InlineData("Join has 'http://a'", "http://a", true, false)]
    [InlineData("Join has ''", "127.0.0.1,", true, false)]
    [InlineData("set one of them", "127.0.0.1", true, true)]
    public void WrongJoin_IsRefused(string problem, string join, bool hasSecret, bool hasNodes)
    {
        QuorleansOptions options = new() { Join = join, Secret = hasSecret ? ClusterSecret.Create() : null };
        if (hasNodes) options.Nodes.Add("127.0.0.1");
        ClusterException refusal = Assert.Throws<ClusterException>(
            () => ApplicationPlan.Make(options, new ClusterOptions(), new EndpointOptions(), environment: null));
        Assert.Contains(problem, refusal.Message, StringComparison.Ordinal);
    }
}

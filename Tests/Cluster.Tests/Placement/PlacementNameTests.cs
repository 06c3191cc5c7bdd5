using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Placement;

/// <summary>A silo may take the name of a grain's placement from the manifest of a silo with another program.</summary>
[Slow]
public sealed class PlacementNameTests : IDisposable
{
    private const string Property = WellKnownGrainTypeProperties.PlacementStrategy;

    private readonly PortClaims _claims = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _claims.Dispose();

    [Fact]
    public async Task Node_IsReady_IfTheManifestOfTheFirstReleaseComesFirst()
    {
        using TemporaryDirectory folder = new();
        await using NodeProcess node = await StartAsync(folder, nameInManifest: "HomePlacement");
        await Eventually.Holds("n1 is ready", async () => (await ServingGroups.FindAsync(node.Services, Cancel)).Bad.Count == 0);
    }

    [Fact]
    public async Task Readiness_HasTheError_IfAManifestNamesAnUnknownPlacement()
    {
        using TemporaryDirectory folder = new();
        await using NodeProcess node = await StartAsync(folder, nameInManifest: "OtherPlacement");
        await Eventually.Holds("the check has the error of n1", async () =>
            await ReadinessSurvey.CheckAsync(node.Services, judgesNode: true, Cancel) is { Bad: ["ctl does not answer", ..] } readiness
            && readiness.Failures.Any(static one => one.Node == "n1" && one.Error.Contains("OtherPlacement", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("""{"node":"n3"}""", "HomePlacement")]
    [InlineData("""{"node":"n3","version":2}""", "NodePlacement")]
    public async Task Node_PublishesTheName_ThatItsPeerKnows(string reportOfPeer, string name)
    {
        using TemporaryDirectory folder = new();
        ClusterConfiguration cluster = Configure(folder, "n1", "n2", "n3");
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
            kestrel.Listen(IPAddress.Loopback, cluster.Find("n3").Peer, static port => port.Protocols = HttpProtocols.Http2));
        await using WebApplication peer = builder.Build();
        peer.Run(http =>
        {
            if (http.Request.Path != PeerProtocol.BootstrapPath) http.Response.StatusCode = 503;
            return http.Response.WriteAsync(reportOfPeer, http.RequestAborted);
        });
        await peer.StartAsync(Cancel);

        // n2 has no replica, and so no cluster version that rules out the first release.
        await using NodeProcess first = new(new NodeProcessOptions { Configuration = cluster, Node = "n1" });
        await using NodeProcess spare = new(new NodeProcessOptions { Configuration = cluster, Node = "n2" });
        await first.StartAsync(Cancel);
        await spare.StartAsync(Cancel);
        Assert.Equal(("NodePlacement", name), (PublishedBy(first), PublishedBy(spare)));
    }

    private async Task<NodeProcess> StartAsync(TemporaryDirectory folder, string nameInManifest)
    {
        NodeProcess node = new(new NodeProcessOptions
        {
            Configuration = Configure(folder, "n1"), Node = "n1",
            ConfigureSilo = silo => silo.Services.AddSingleton<IGrainPropertiesProvider>(new OtherManifest(nameInManifest)),
        });
        try
        {
            await node.StartAsync(Cancel);
            Assert.Equal(nameInManifest, PublishedBy(node));
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    private static string PublishedBy(NodeProcess node) => node.Services.GetRequiredService<IClusterManifestProvider>()
        .LocalGrainManifest.Grains[GrainType.Create("raftreplica")].Properties[Property];

    private ClusterConfiguration Configure(TemporaryDirectory folder, params string[] nodes)
    {
        int[] ports = LoopbackPorts.ClaimFree(_claims, 4 * nodes.Length);
        return new ClusterConfiguration
        {
            Cluster = "names", Members = ["n1"], Replicas = ["n1"],
            Nodes = [.. nodes.Zip(ports.Chunk(4), (node, own) => new ConfiguredNode
            {
                Name = node, Silo = own[0], Gateway = own[1], Http = own[2], Peer = own[3], Data = Path.Combine(folder.Path, node),
            })],
        };
    }

    private sealed class OtherManifest(string name) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (properties.GetValueOrDefault(Property) == "NodePlacement") properties[Property] = name;
        }
    }
}

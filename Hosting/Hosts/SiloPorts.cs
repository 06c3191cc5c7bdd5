using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>Gives further processes on a machine free silo and gateway ports, if the application has left Orleans' defaults.</summary>
/// <remarks>
/// The first process of a data directory keeps the defaults even if they are in use, unless it joins a cluster. A copy of the application
/// in another folder then fails to start. On other ports, it would run beside the first with a store of its own.
/// </remarks>
/// <param name="services">The silo's services.</param>
internal sealed class SiloPorts(IServiceProvider services) : IPostConfigureOptions<EndpointOptions>
{
    /// <inheritdoc/>
    public void PostConfigure(string? name, EndpointOptions options)
    {
        bool movesSilo = options is { SiloPort: EndpointOptions.DEFAULT_SILO_PORT, SiloListeningEndpoint: null };
        bool movesGateway = options is { GatewayPort: EndpointOptions.DEFAULT_GATEWAY_PORT, GatewayListeningEndpoint: null };
        if (name != Options.DefaultName || (!movesSilo && !movesGateway)) return;
        QuorleansOptions store = services.GetRequiredService<IOptions<QuorleansOptions>>().Value;
        if (store is not { Nodes.Count: 0, ClusterFile: null, Connection: null, StoresData: true }) return;
        NodeFolders folders = services.GetRequiredService<NodeFolders>();
        IPAddress address = options.AdvertisedIPAddress ?? IPAddress.Loopback;
        IReadOnlyList<ConfiguredNode> seeds = ApplicationPlan.ReadJoin(store);
        bool isFirst = folders.IsFirstProcess && !JoinPlan.AreNeighbours(seeds, folders, store.Port, store.Sets.Port);
        if (movesSilo) options.SiloPort = Choose(options.SiloPort, PortClaims.Step, nameof(options.SiloPort));
        if (movesGateway) options.GatewayPort = Choose(options.GatewayPort, 1, nameof(options.GatewayPort));

        int Choose(int first, int step, string option)
        {
            if (!isFirst || seeds.Count > 0)
                return folders.Ports.Claim(address, PortClaims.From(first, step).Skip(isFirst ? 0 : 1), $"Orleans:Endpoints:{option}");
            folders.Ports.TryClaim(address, first);
            return first;
        }
    }
}

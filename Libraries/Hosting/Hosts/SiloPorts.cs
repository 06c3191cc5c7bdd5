using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>Gives further processes on a machine free silo and gateway ports, if the application has left Orleans' defaults.</summary>
/// <remarks>
/// Orleans listens with <c>ReuseAddress</c>, so two silos can share a port, and each gets some of the other's connections. The first
/// process of a data directory therefore leaves a default that is in use, and takes a port that the CLI does not try by itself.
/// </remarks>
/// <param name="services">The silo's services.</param>
internal sealed class SiloPorts(IServiceProvider services) : IPostConfigureOptions<EndpointOptions>
{
    private const int StepsAside = 10;

    // Each IOptionsMonitor or IOptionsSnapshot configures the options again, when this silo may be listening itself.
    private int[]? _taken;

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
        bool wantsDefaults = isFirst && seeds.Count == 0;
        if (wantsDefaults)
        {
            int[] defaults = movesSilo ? [options.SiloPort] : [];
            _taken ??= FindTaken(movesGateway ? [.. defaults, options.GatewayPort] : defaults);
            (movesSilo, movesGateway) = (_taken.Contains(options.SiloPort), _taken.Contains(options.GatewayPort));
        }

        int skipped = wantsDefaults ? StepsAside : isFirst ? 0 : 1;
        if (movesSilo) options.SiloPort = Choose(options.SiloPort, PortClaims.Step, nameof(options.SiloPort));
        if (movesGateway) options.GatewayPort = Choose(options.GatewayPort, 1, nameof(options.GatewayPort));
        if (_taken is not [_, ..]) return;
        folders.PortWarning = $"Another program has Orleans' default port {string.Join(" and ", _taken)}. This one has a store of its own "
            + $"in '{folders.Path}', which the CLI reaches with --gateway {new IPEndPoint(address, options.GatewayPort)}.";

        // Another silo that is still starting has claimed all of them. A single claim may be an unrelated UDP port.
        int[] FindTaken(int[] ports) => Array.FindAll(ports, port => folders.Ports.TryClaim(address, port)) is []
            ? ports
            : Array.FindAll(ports, port => !PortClaims.IsFree(address, port));

        int Choose(int first, int step, string option) =>
            folders.Ports.Claim(address, PortClaims.From(first, step).Skip(skipped), $"Orleans:Endpoints:{option}");
    }
}

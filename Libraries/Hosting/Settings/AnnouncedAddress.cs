using System.Net;
using System.Net.Sockets;

namespace Quorleans.Hosting;

/// <summary>
/// Compares the address that a silo announces with the address of its node. Without a setting, Orleans chooses one of the machine's addresses. On machines with Docker networks, all silos
/// may announce 172.17.0.1. Each silo then treats the others as its own predecessors.
/// </summary>
internal static class AnnouncedAddress
{
    /// <summary>Checks whether a silo announces another address than the list of nodes contains.</summary>
    /// <param name="node">The silo's node.</param>
    /// <param name="announced">The silo's address.</param>
    /// <param name="cancellationToken">Cancels the look-up of the node's name.</param>
    /// <returns>The problem with its remedy, or null.</returns>
    public static async Task<string?> FindProblemAsync(ConfiguredNode node, IPAddress announced, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] own = await node.ResolveAsync(cancellationToken).ConfigureAwait(false);
            // Nodes with loopback addresses are on the same machine, and can reach each other at each of its addresses.
            if (own.Contains(announced) || (own.Any(IPAddress.IsLoopback) && !IPAddress.IsLoopback(announced))) return null;
            // The name may belong to a load balancer or a Kubernetes service. A silo cannot listen on such an address.
            if (own.FirstOrDefault(LocalMachine.IsAddress) is not { } usable) return null;
            return $"The silo announces the address {announced}, but its node {node.Name} is at {string.Join(", ", own.AsEnumerable())}. If silos on several machines announce the same address, they evict each other. "
                + $"Set Orleans:Endpoints:AdvertisedIPAddress to {usable}.";
        }
        catch (SocketException)
        {
            // The DNS does not know the name yet.
            return null;
        }
    }
}

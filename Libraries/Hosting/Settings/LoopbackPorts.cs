using System.ComponentModel;
using System.Net;
using System.Net.Sockets;

namespace Quorleans.Hosting;

/// <summary>Finds and checks TCP ports.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LoopbackPorts
{
    // Below the range from which systems take the ports of outgoing connections: such a connection must not take one away before its silo listens, as once happened.
    // Above the default ports of silos.
    private const int First = 12_000, Last = 20_000;

    /// <summary>Claims free ports, all different. Other clusters leave them alone, also while their node is stopped.</summary>
    /// <exception cref="ClusterException">Too few are free.</exception>
    internal static int[] ClaimFree(PortClaims claims, int count)
    {
        int start = Random.Shared.Next(Last - First);
        IEnumerable<int> all = Enumerable.Range(start, Last - First).Select(static i => First + (i % (Last - First)));
        int[] ports = [.. all.Where(port => claims.TryClaim(IPAddress.Loopback, port)).Take(count)];
        return ports.Length == count
            ? ports
            : throw new ClusterException(ClusterError.PortInUse, $"Fewer than {count} of the ports {First} to {Last - 1} are free.");
    }

    /// <summary>Throws a clear error if a port is in use. Otherwise the start would fail later with an obscure one.</summary>
    /// <param name="address">The address to listen on.</param>
    /// <param name="port">The port.</param>
    /// <param name="what">The purpose of the port, as the beginning of the error message.</param>
    /// <exception cref="ClusterException">The port is in use.</exception>
    public static void RequireFree(IPAddress address, int port, string what)
    {
        using var probe = new TcpListener(address, port);
        try
        {
            probe.Start();
        }
        catch (SocketException cause)
        {
            throw new ClusterException(ClusterError.PortInUse,
                $"{what} cannot listen on {address}:{port}: {cause.Message}. Stop what listens there, or choose another port.", cause);
        }
    }

    internal static void RequireFree(NodeOptions node)
    {
        RequireFree(node.Address, node.SiloPort, $"The silo of node '{node.Name}'");
        RequireFree(node.Address, node.GatewayPort, $"The gateway of node '{node.Name}'");
    }
}

using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Quorleans.Hosting;

/// <summary>Recognizes this machine by its addresses and names.</summary>
internal static class LocalMachine
{
    /// <summary>Whether a node's host is this machine.</summary>
    public static bool Is(ConfiguredNode node)
    {
        if (node.Host is not { } host) return IsAddress(node.Address);
        // The name alone decides in a container, whose own name may not be in the DNS yet.
        string own = Dns.GetHostName();
        if (host.Equals(own, StringComparison.OrdinalIgnoreCase) || host.StartsWith(own + ".", StringComparison.OrdinalIgnoreCase)) return true;
        try
        {
            return Dns.GetHostAddresses(host).Any(IsAddress);
        }
        catch (SocketException)
        {
            // Another machine that is not known yet.
            return false;
        }
    }

    /// <summary>Whether an address is one of this machine.</summary>
    public static bool IsAddress(IPAddress address) =>
        IPAddress.IsLoopback(address) || NetworkInterface.GetAllNetworkInterfaces().SelectMany(static network => network.GetIPProperties().UnicastAddresses).Any(own => own.Address.Equals(address));
}

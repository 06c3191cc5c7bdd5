using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Quorleans.Clerk;

/// <summary>
/// Finds the gateway of a silo on this machine. By default Orleans listens at the machine's address in the network and not at the loopback address, so <c>localhost</c> alone would
/// not reach an application.
/// </summary>
internal static class LocalGateway
{
    /// <summary>The host name that stands for this machine.</summary>
    public const string Host = "localhost";

    /// <summary>All addresses of this machine.</summary>
    public static IEnumerable<IPAddress> Addresses =>
        NetworkInterface.GetAllNetworkInterfaces().SelectMany(static network => network.GetIPProperties().UnicastAddresses).Select(static address => address.Address);

    /// <summary>Finds the address of this machine at which a program listens on a port.</summary>
    /// <param name="port">The port.</param>
    /// <param name="cancellationToken">Ends the attempts.</param>
    /// <returns>The loopback address if several addresses accept connections; null if none does.</returns>
    public static async Task<IPEndPoint?> FindAsync(int port, CancellationToken cancellationToken)
    {
        IPEndPoint[] own = [.. Addresses.Select(address => new IPEndPoint(address, port))];
        bool[] answers = await Task.WhenAll(own.Select(gateway => AcceptsAsync(gateway, cancellationToken))).ConfigureAwait(false);
        return own.Where((_, i) => answers[i]).OrderByDescending(static gateway => IPAddress.IsLoopback(gateway.Address)).FirstOrDefault();
    }

    /// <summary>Whether a program accepts connections at an address.</summary>
    /// <param name="gateway">The address.</param>
    /// <param name="cancellationToken">Ends the attempt; the result is then false.</param>
    public static async Task<bool> AcceptsAsync(IPEndPoint gateway, CancellationToken cancellationToken)
    {
        using Socket socket = new(gateway.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(gateway, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }
}

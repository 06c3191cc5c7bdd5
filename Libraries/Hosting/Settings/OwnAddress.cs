using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Quorleans.Hosting;

/// <summary>Finds the address on which a node listens, if its configuration contains a DNS name.</summary>
internal static class OwnAddress
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30), Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the configuration with the current IP address for the node's name.</summary>
    /// <param name="configuration">The cluster.</param>
    /// <param name="name">The node of this process.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClusterException">The name does not resolve to an address of this machine.</exception>
    public static async Task<ClusterConfiguration> FindAsync(ClusterConfiguration configuration, string name, TimeProvider time, CancellationToken cancellationToken)
    {
        ConfiguredNode node = configuration.Find(name);
        if (node.Host is null) return configuration;
        long start = time.GetTimestamp();
        while (true)
        {
            string problem;
            try
            {
                IPAddress[] all = await node.ResolveAsync(cancellationToken).ConfigureAwait(false);
                if (Choose(all) is { } own)
                {
                    bool isHidden = IsHiddenByLoopback(node.Host, own, Dns.GetHostName());
                    ConfiguredNode placed = isHidden
                        && await FindOutwardAsync(configuration, cancellationToken).ConfigureAwait(false) is { } outward
                        ? node with { Address = outward, ListensEverywhere = true }
                        : node with { Address = own };
                    return With(placed);
                }

                problem = $"resolves to {string.Join(", ", all.AsEnumerable())}, which is not an address of this machine";
            }
            catch (SocketException cause)
            {
                problem = $"cannot be resolved: {cause.Message}";
            }

            if (await FindByMachineNameAsync(node.Host, cancellationToken).ConfigureAwait(false) is { } local)
                return With(node with { Address = local });

            // The name of a new container appears in the DNS some seconds after the container has started.
            if (time.GetElapsedTime(start) > Timeout)
                throw new ClusterException(ClusterError.WrongState, $"The name '{node.Host}' of node '{name}' {problem}. Correct the DNS or the configuration, then start the node again.");
            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }

        ClusterConfiguration With(ConfiguredNode found) =>
            configuration with { Nodes = [.. configuration.Nodes.Select(known => known == node ? found : known)] };
    }

    /// <summary>
    /// Resolves a node's host name to an address of this machine. Other processes connect to the address of that name, and Orleans may have chosen another one for the silo.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="cancellationToken">Cancels the look-up.</param>
    /// <returns>The address. If the name has no address of this machine that other processes can reach, the node's <see cref="ConfiguredNode.Address"/>.</returns>
    public static async Task<IPAddress> LookUpAsync(ConfiguredNode node, CancellationToken cancellationToken)
    {
        if (node.Host is null) return node.Address;
        if (node.IsLocal) return IPAddress.Loopback;
        try
        {
            // Many systems resolve the machine's own name to a loopback address, which other machines cannot reach.
            return Choose((await node.ResolveAsync(cancellationToken).ConfigureAwait(false)).Where(static address => !IPAddress.IsLoopback(address))) ?? node.Address;
        }
        catch (SocketException)
        {
            return node.Address;
        }
    }

    /// <summary>
    /// Whether a name has a loopback address only because it is this machine's name. Debian's <c>/etc/hosts</c> gives it 127.0.1.1, while
    /// other machines find its real address.
    /// </summary>
    /// <param name="host">The name.</param>
    /// <param name="address">Its address on this machine.</param>
    /// <param name="machine">The name of this machine, with or without its domain.</param>
    internal static bool IsHiddenByLoopback(string host, IPAddress address, string machine) =>
        IPAddress.IsLoopback(address) && host.Split('.')[0] is var label
        && label.Equals(machine.Split('.')[0], StringComparison.OrdinalIgnoreCase)
        && !label.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    // After a restart, the DNS gives a pod's old address for up to 30 s. Its /etc/hosts has the new one, but only under its full name,
    // such as kv-0.kv.default.svc.cluster.local for kv-0.kv.
    private static async Task<IPAddress?> FindByMachineNameAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            IPHostEntry machine = await Dns.GetHostEntryAsync(Dns.GetHostName(), cancellationToken).ConfigureAwait(false);
            return machine.HostName.StartsWith($"{host}.", StringComparison.OrdinalIgnoreCase)
                ? Choose(machine.AddressList.Where(static address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal))
                : null;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    // The address from which this machine reaches the other nodes; without any, that of its network with a router.
    private static async Task<IPAddress?> FindOutwardAsync(ClusterConfiguration configuration, CancellationToken cancellationToken)
    {
        foreach (ConfiguredNode other in configuration.Nodes)
        {
            try
            {
                IPAddress[] all = await other.ResolveAsync(cancellationToken).ConfigureAwait(false);
                if (all.Length == 0 || all.Any(LocalMachine.IsAddress)) continue;
                IPAddress remote = all.MinBy(static address => address.AddressFamily != AddressFamily.InterNetwork)!;
                // Connecting a UDP socket sends nothing. It only selects the route.
                using Socket route = new(remote.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
                await route.ConnectAsync(remote, other.Peer, cancellationToken).ConfigureAwait(false);
                return ((IPEndPoint)route.LocalEndPoint!).Address;
            }
            catch (SocketException)
            {
                // The next node may have a name and a route.
            }
        }

        return Choose(NetworkInterface.GetAllNetworkInterfaces()
            .Where(static network => network.OperationalStatus != OperationalStatus.Down)
            .Select(static network => network.GetIPProperties())
            .OrderBy(static network => network.GatewayAddresses.Count == 0)
            .SelectMany(static network => network.UnicastAddresses.Select(static unicast => unicast.Address))
            .Where(static address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal));
    }

    // Prefer IPv4 if the name has addresses of both families, because all nodes and clients support it.
    private static IPAddress? Choose(IEnumerable<IPAddress> all) =>
        all.Where(LocalMachine.IsAddress).OrderBy(static address => address.AddressFamily != AddressFamily.InterNetwork).FirstOrDefault();
}

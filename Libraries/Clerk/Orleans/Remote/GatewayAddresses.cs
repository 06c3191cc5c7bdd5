using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orleans.Messaging;

namespace Quorleans.Clerk;

/// <summary>Gateways by their addresses. Their DNS names are looked up at each refresh, since addresses change.</summary>
internal sealed class GatewayAddresses : IGatewayListProvider
{
    /// <summary>The time after which Orleans uses a gateway that has returned.</summary>
    public static readonly TimeSpan Staleness = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private readonly Func<IEnumerable<DnsEndPoint>> _gateways;
    private readonly Func<int, CancellationToken, Task<IPEndPoint?>> _findHere;

    // Found addresses of this machine by port. Each search opens connections that the silo reports as failed, so only a change of the machine's addresses repeats it.
    private readonly ConcurrentDictionary<int, IPEndPoint> _here = new();

    /// <summary>Reads the gateways.</summary>
    /// <param name="gateways">The gateways as <c>host:port</c>.</param>
    /// <param name="findHere">Finds the address of this machine at which a program listens on a port. Null for <see cref="LocalGateway.FindAsync"/>.</param>
    /// <exception cref="ArgumentException">There are none, or one is not <c>host:port</c>.</exception>
    public GatewayAddresses(IEnumerable<string> gateways, Func<int, CancellationToken, Task<IPEndPoint?>>? findHere = null)
    {
        DnsEndPoint[] parsed = [.. gateways.Select(Parse)];
        _gateways = () => parsed;
        _findHere = findHere ?? LocalGateway.FindAsync;
        if (parsed.Length == 0) throw new ArgumentException("No gateway is given; name at least one, such as kv1:30001.", nameof(gateways));
    }

    /// <summary>Creates the list of nodes' gateways, which may move.</summary>
    /// <param name="gateways">Returns their current addresses.</param>
    public GatewayAddresses(Func<IEnumerable<DnsEndPoint>> gateways) => (_gateways, _findHere) = (gateways, LocalGateway.FindAsync);

    /// <summary>Returns the IP address for a name that the DNS does not know, or null.</summary>
    public Func<string?>? Substitute { get; init; }

    /// <summary>The addresses as they were given.</summary>
    public IEnumerable<DnsEndPoint> Addresses => _gateways();

    /// <inheritdoc/>
    public TimeSpan MaxStaleness => Staleness;

    /// <inheritdoc/>
    public bool IsUpdatable => true;

    /// <inheritdoc/>
    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <inheritdoc/>
    /// <exception cref="SiloUnavailableException">No name is known to the DNS. Orleans then keeps the gateways that it knows, or tries again.</exception>
    public async Task<IList<Uri>> GetGateways()
    {
        (IPEndPoint[] found, string unknown) = await ResolveAsync(CancellationToken.None).ConfigureAwait(false);
        return found.Length > 0
            ? Array.ConvertAll(found, static address => SiloAddress.New(address, 0).ToGatewayUri())
            : throw new SiloUnavailableException($"No gateway's name can be resolved ({unknown}).");
    }

    /// <summary>Looks the names up.</summary>
    /// <returns>The addresses, and the names that are unknown with their errors.</returns>
    public async Task<(IPEndPoint[] Found, string Unknown)> ResolveAsync(CancellationToken cancellationToken)
    {
        List<IPEndPoint> found = [];
        List<string> unknown = [];
        foreach (DnsEndPoint gateway in Addresses)
        {
            try
            {
                IPAddress[] addresses = IPAddress.TryParse(gateway.Host, out IPAddress? literal) ? [literal]
                    : await FindHereAsync(gateway).ConfigureAwait(false) is { } here ? [here.Address]
                    : await Dns.GetHostAddressesAsync(gateway.Host, cancellationToken).ConfigureAwait(false);
                found.AddRange(addresses.Select(address => new IPEndPoint(address, gateway.Port)));
            }
            catch (SocketException cause)
            {
                // A container that is gone has no name. The other gateways still serve.
                unknown.Add($"{gateway.Host}: {cause.Message}");
                if (IPAddress.TryParse(Substitute?.Invoke(), out IPAddress? other)) found.Add(new IPEndPoint(other, gateway.Port));
            }
        }

        return ([.. found], string.Join("; ", unknown));
    }

    /// <summary>Formats an address as <c>host:port</c>.</summary>
    public static string Format(DnsEndPoint address) => address.Host.Contains(':', StringComparison.Ordinal)
        ? FormattableString.Invariant($"[{address.Host}]:{address.Port}")
        : FormattableString.Invariant($"{address.Host}:{address.Port}");

    private async Task<IPEndPoint?> FindHereAsync(DnsEndPoint gateway)
    {
        if (!gateway.Host.Equals(LocalGateway.Host, StringComparison.OrdinalIgnoreCase)) return null;
        if (_here.TryGetValue(gateway.Port, out IPEndPoint? known) && LocalGateway.Addresses.Contains(known.Address)) return known;
        using CancellationTokenSource limit = new(ProbeTimeout);
        return await _findHere(gateway.Port, limit.Token).ConfigureAwait(false) is { } found ? _here[gateway.Port] = found : null;
    }

    private static DnsEndPoint Parse(string text)
    {
        int colon = text.LastIndexOf(':');
        if (colon > 0 && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port) && port is >= 1 and <= IPEndPoint.MaxPort
            && Uri.CheckHostName(text[..colon].Trim('[', ']')) != UriHostNameType.Unknown)
            return new DnsEndPoint(text[..colon].Trim('[', ']'), port);
        throw new ArgumentException($"'{text}' is not a gateway; it must be a host and a port, such as kv1:30001.", nameof(text));
    }
}

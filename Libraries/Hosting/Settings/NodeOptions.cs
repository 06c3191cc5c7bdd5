using System.ComponentModel;
using System.Net;

namespace Quorleans.Hosting;

/// <summary>
/// Options of one node: its name, data directory and endpoints. Options of the process are separate, because a process may host
/// several nodes.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeOptions
{
    /// <summary>The name of the node and of its silo, such as <c>n1</c>.</summary>
    public required string Name { get; init; }

    /// <summary>Its data directory, which no other node may use.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The address that its silo and its gateway listen on and are known by. Default: the loopback.</summary>
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    /// <summary>The TCP port between silos.</summary>
    public required int SiloPort { get; init; }

    /// <summary>The TCP port for clients.</summary>
    public required int GatewayPort { get; init; }

    /// <summary>The resources for jobs that it shares with other nodes of its process. Default: all slots of the process.</summary>
    public MapReduceShare? MapReduce { get; init; }

    /// <summary>Its gateway for clients.</summary>
    public IPEndPoint Gateway => new(Address, GatewayPort);

    /// <summary>The address on which the gateway listens, if that is not <see cref="Address"/>.</summary>
    internal IPAddress? GatewayListeningAddress { get; init; }
}

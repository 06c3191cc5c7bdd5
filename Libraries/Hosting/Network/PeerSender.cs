using System.Net;

namespace Quorleans.Hosting;

/// <summary>The origin of a request to a peer port.</summary>
/// <param name="Address">The sender's address; null if it is in this process.</param>
/// <param name="HasTls">Whether the sender has shown a certificate of the cluster.</param>
internal readonly record struct PeerSender(IPAddress? Address, bool HasTls)
{
    /// <summary>Whether the request came over the loopback, or from this process.</summary>
    public bool IsLoopback => Address is null || IPAddress.IsLoopback(Address);

    /// <summary>Whether the sender is on this machine.</summary>
    public bool IsThisMachine => Address is null || LocalMachine.IsAddress(Address.IsIPv4MappedToIPv6 ? Address.MapToIPv4() : Address);
}

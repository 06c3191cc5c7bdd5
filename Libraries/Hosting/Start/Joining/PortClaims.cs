using System.Net;
using System.Net.Sockets;

namespace Quorleans.Hosting;

/// <summary>
/// Chooses TCP ports for processes that start at the same moment. Seconds may pass until a process listens on its port, so it binds the
/// UDP port of the same number at once. That claim holds for the whole machine, needs no file, and ends with the process.
/// </summary>
internal sealed class PortClaims : IDisposable
{
    /// <summary>The distance between the ports of neighbouring processes. Orleans' silo port and the peer port differ by less.</summary>
    public const int Step = 10;

    private readonly Dictionary<IPEndPoint, Socket> _held = [];

    /// <summary>The ports that the processes of one machine try.</summary>
    /// <param name="first">The port of the first process.</param>
    /// <param name="step">The distance between two ports.</param>
    public static IEnumerable<int> From(int first, int step = Step) =>
        Enumerable.Range(0, 2 * ClusterConfiguration.MaximumNodes).Select(i => first + (i * step))
            .Where(static port => port <= IPEndPoint.MaxPort);

    /// <summary>Whether a TCP port is unused. Other errors count as unused, because the real listener explains them.</summary>
    public static bool IsFree(IPAddress address, int port)
    {
        try
        {
            using TcpListener probe = new(address, port);
            probe.Start();
            return true;
        }
        catch (SocketException cause)
        {
            return !IsTaken(cause);
        }
    }

    /// <summary>Claims a port, unless another process has claimed it or listens on it.</summary>
    public bool TryClaim(IPAddress address, int port)
    {
        IPEndPoint place = new(address, port);
        lock (_held)
        {
            if (_held.ContainsKey(place)) return true;
            Socket? claim = null;
            try
            {
                // The buffer stays small, because nothing reads it.
                claim = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { ReceiveBufferSize = 0 };
                claim.Bind(place);
                if (!IsFree(address, port)) return false;
                (_held[place], claim) = (claim, null);
                return true;
            }
            catch (SocketException cause)
            {
                return !IsTaken(cause) && IsFree(address, port);
            }
            finally
            {
                claim?.Dispose();
            }
        }
    }

    /// <summary>Claims the first free one of some ports.</summary>
    /// <param name="address">The address to listen on.</param>
    /// <param name="ports">The ports.</param>
    /// <param name="option">The setting that names the port, for the message.</param>
    /// <exception cref="ClusterException">All are in use.</exception>
    public int Claim(IPAddress address, IEnumerable<int> ports, string option) =>
        ports.FirstOrDefault(port => TryClaim(address, port)) is > 0 and int found
            ? found
            : throw new ClusterException(ClusterError.PortInUse, $"All ports that this process may take at {address} are in use. "
                + $"Set {option} to a free one.");

    /// <summary>Ends all claims.</summary>
    public void Dispose()
    {
        lock (_held)
        {
            foreach (Socket claim in _held.Values) claim.Dispose();
            _held.Clear();
        }
    }

    // Windows refuses ports that it has reserved.
    private static bool IsTaken(SocketException cause) =>
        cause.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied;
}

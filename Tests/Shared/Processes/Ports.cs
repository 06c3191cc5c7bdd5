using System.Net;
using System.Net.Sockets;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>Finds TCP ports for processes.</summary>
internal static class Ports
{
    // Below the range from which systems take ports for outgoing connections, so that a port stays free between two starts of a silo.
    private const int First = 20_000, Last = 30_000;

    // Test projects run at the same time. A process owns a block of ports while it holds the block's UDP port.
    private const int BlockSize = 100, FirstBlockPort = 31_000;
    private static readonly Dictionary<int, Socket> Blocks = [];

    // Goes on from the last ports: a process that has been given some may not listen yet while a test beside it looks for others.
    private static int _next = Random.Shared.Next(Last - First);

    /// <summary>Ports that follow each other and that nothing listens on now.</summary>
    /// <returns>The first.</returns>
    public static int FindRun(int count)
    {
        while (true)
        {
            int first = First + (((Interlocked.Add(ref _next, count) - count) & int.MaxValue) % (Last - First));
            if (Enumerable.Range(first, count).All(static port => TryOwn((port - First) / BlockSize) && IsFree(port))) return first;
        }
    }

    private static bool TryOwn(int block)
    {
        lock (Blocks)
        {
            if (Blocks.ContainsKey(block)) return true;
            Socket claim = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
            try
            {
                claim.Bind(new IPEndPoint(IPAddress.Loopback, FirstBlockPort + block));
                Blocks[block] = claim;
                return true;
            }
            catch (SocketException)
            {
                claim.Dispose();
                return false;
            }
        }
    }

    private static bool IsFree(int port)
    {
        using TcpListener probe = new(IPAddress.Loopback, port);
        try
        {
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}

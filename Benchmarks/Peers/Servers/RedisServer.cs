using System.Net.Sockets;
using System.Text;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>One Redis node that syncs its log before it answers a write.</summary>
internal static class RedisServer
{
    /// <summary>The program on the PATH.</summary>
    public const string Program = "redis-server";

    /// <summary>Starts it.</summary>
    /// <param name="folder">An empty folder for its data.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="program">The server's program.</param>
    /// <param name="environment">Further variables of the process.</param>
    public static Task<IPeerServers> StartAsync(
        string folder, CancellationToken cancellationToken, string program = Program,
        IReadOnlyDictionary<string, string>? environment = null)
    {
        int port = Ports.FindRun(1);
        return ServerProcesses.StartAsync(
            FormattableString.Invariant($"127.0.0.1:{port}"), program,
            [["--port", FormattableString.Invariant($"{port}"), "--bind", "127.0.0.1", "--dir", folder, "--appendonly", "yes", "--appendfsync", "always", "--save", "", "--daemonize", "no"]],
            async cancellation =>
            {
                using TcpClient connection = new();
                await connection.ConnectAsync("127.0.0.1", port, cancellation);
                NetworkStream stream = connection.GetStream();
                await stream.WriteAsync("PING\r\n"u8.ToArray(), cancellation);
                using StreamReader reader = new(stream, Encoding.ASCII);
                return await reader.ReadLineAsync(cancellation) == "+PONG";
            },
            cancellationToken,
            environment);
    }
}

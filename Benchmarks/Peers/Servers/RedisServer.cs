using System.Net.Sockets;
using System.Text;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>Redis, which syncs its log before it answers a write.</summary>
internal static class RedisServer
{
    /// <summary>The program on the PATH.</summary>
    public const string Program = "redis-server";

    /// <summary>Starts one node.</summary>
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
            $"127.0.0.1:{port}", program, [ArgumentsOf(port, folder)],
            async cancellation => await AskAsync(port, "PING", cancellation) == "+PONG", cancellationToken, environment);
    }

    /// <summary>Starts a primary and two replicas with mutual TLS. <c>WAITAOF</c> needs Redis 7.2.</summary>
    public static Task<IPeerServers> StartProtectedAsync(
        DirectoryInfo folder, string certificates, string program, CancellationToken cancellationToken)
    {
        // Only the check of the start uses the port without TLS.
        int plain = Ports.FindRun(4);
        int primary = plain + 1;
        string[] following = ["--replicaof", "127.0.0.1", $"{primary}"];
        string[][] servers = [WithTls(primary, plain), [.. WithTls(primary + 1), .. following], [.. WithTls(primary + 2), .. following]];
        return ServerProcesses.StartAsync($"127.0.0.1:{primary}", program, servers, HasReplicasAsync, cancellationToken);

        string[] WithTls(int port, int plainPort = 0) =>
        [
            .. ArgumentsOf(plainPort, folder.CreateSubdirectory($"{port}").FullName),
            "--tls-port", $"{port}", "--tls-replication", "yes", "--tls-ca-cert-file", Path.Combine(certificates, "ca.crt"),
            "--tls-cert-file", Path.Combine(certificates, "member.crt"), "--tls-key-file", Path.Combine(certificates, "member.key"),
        ];

        async Task<bool> HasReplicasAsync(CancellationToken cancellation)
        {
            if (await AskAsync(plain, "WAITAOF 0 0 1", cancellation) is ['-', 'E', ..])
                throw new InvalidOperationException($"{program} lacks WAITAOF. Name Redis 7.2 or later with --redis.");
            return await AskAsync(plain, "WAIT 2 100", cancellation) == ":2";
        }
    }

    private static string[] ArgumentsOf(int port, string folder) =>
    [
        "--port", $"{port}", "--bind", "127.0.0.1", "--dir", folder,
        "--appendonly", "yes", "--appendfsync", "always", "--save", "", "--daemonize", "no",
    ];

    private static async Task<string?> AskAsync(int port, string command, CancellationToken cancellationToken)
    {
        using TcpClient connection = new();
        await connection.ConnectAsync("127.0.0.1", port, cancellationToken);
        NetworkStream stream = connection.GetStream();
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"{command}\r\n"), cancellationToken);
        using StreamReader reader = new(stream, Encoding.ASCII);
        return await reader.ReadLineAsync(cancellationToken);
    }
}

using System.Net.Sockets;
using System.Text;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>One NATS server with JetStream on disk. It does not sync each write.</summary>
internal static class NatsServer
{
    // Orleans' provider partitions with a stream's subject transform. An earlier server ignores it, and delivers nothing.
    private static readonly Version Needed = new(2, 10);

    // Debian puts the program into a folder that only root has on the PATH.
    private static string? Program => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Append("/usr/sbin")
        .Select(static folder => Path.Combine(folder, "nats-server")).FirstOrDefault(File.Exists);

    /// <summary>Explains why Orleans' provider cannot use the installed server; null if it can.</summary>
    public static async Task<string?> FindProblemAsync()
    {
        if (Program is not { } program) return $"there is no nats-server on the PATH, and Orleans' provider needs {Needed} or later";
        await using ChildProcess process = await ChildProcess.StartAsync(program, ["--version"]);
        await process.WaitAsync();
        // Such as "nats-server: v2.9.10".
        string text = process.Output.Trim().Split(' ')[^1].TrimStart('v').Split('-')[0];
        return Version.TryParse(text, out Version? version) && version >= Needed
            ? null
            : $"nats-server has the version {text}, and Orleans' provider needs {Needed} or later";
    }

    /// <summary>Starts it.</summary>
    /// <param name="folder">An empty folder for its data.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static Task<IPeerServers> StartAsync(string folder, CancellationToken cancellationToken)
    {
        int port = Ports.FindRun(1);
        return ServerProcesses.StartAsync(
            FormattableString.Invariant($"nats://127.0.0.1:{port}"), Program!,
            [["--addr", "127.0.0.1", "--port", FormattableString.Invariant($"{port}"), "--jetstream", "--store_dir", folder]],
            async cancellation =>
            {
                using TcpClient connection = new();
                await connection.ConnectAsync("127.0.0.1", port, cancellation);
                using StreamReader reader = new(connection.GetStream(), Encoding.ASCII);
                return await reader.ReadLineAsync(cancellation) is { } line && line.StartsWith("INFO ", StringComparison.Ordinal);
            },
            cancellationToken);
    }
}

using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Aspire.Hosting;

namespace Quorleans.Aspire.Hosting;

/// <summary>The data directory that the replicas share on the developer's machine. docs/internals/on-disk.md describes its files.</summary>
/// <param name="path">Its full path. The replicas create it.</param>
internal sealed class LocalStore(string path)
{
    // The silos' distance between peer ports, and a range below the ports of outgoing connections.
    private const int Step = 10, FirstPort = 12_000, PortCount = 7_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200), StopTimeout = TimeSpan.FromSeconds(45);

    /// <summary>Its full path.</summary>
    public string Path => path;

    /// <summary>Waits for the replicas of an earlier run. A replica that found all folders in use would add a node to the store.</summary>
    /// <exception cref="DistributedApplicationException">They do not end.</exception>
    public async Task WaitUntilUnusedAsync(Action waiting, CancellationToken cancellationToken)
    {
        for (int round = 0; Directory.Exists(path) && Directory.EnumerateFiles(path, ".*.lock").Any(IsLocked); round++)
        {
            if (round == 0) waiting();
            if (round * Pause > StopTimeout)
            {
                throw new DistributedApplicationException($"Other processes use the store in '{path}'. Stop the AppHost that has started "
                    + $"them, or give this one another {nameof(QuorleansHostOptions.DataDirectory)}.");
            }

            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>The number of nodes that have data here and were not removed from their cluster.</summary>
    public int CountNodes()
    {
        if (!Directory.Exists(path)) return 0;
        DirectoryInfo[] nodes = [.. new DirectoryInfo(path).EnumerateDirectories().Where(static folder =>
            folder.Name is ['n', _, ..] && folder.Name.Skip(1).All(char.IsAsciiDigit) && folder.GetFiles("cluster.json").Length > 0)];
        return nodes.Select(static folder => folder.Name).Except(nodes.SelectMany(ReadRemoved)).Count();
    }

    /// <summary>The peer ports of the replicas. They depend on the path, so they are the same in each run unless one is in use.</summary>
    /// <param name="first">The first port; null to choose it.</param>
    /// <param name="count">The number of replicas.</param>
    /// <exception cref="DistributedApplicationException">The port is invalid, or there are no free ones.</exception>
    public int[] ChoosePorts(int? first, int count)
    {
        int last = IPEndPoint.MaxPort - (count * Step);
        if (first < 1 || first > last) throw new DistributedApplicationException($"The option Port is {first}; it must be 1 to {last}.");
        if (first is { } given) return From(given);
        int start = BinaryPrimitives.ReadUInt16LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(path)));
        return Enumerable.Range(start, PortCount).Select(i => From(FirstPort + (i % PortCount))).FirstOrDefault(ports => ports.All(IsFree))
            ?? throw new DistributedApplicationException("The loopback has no free ports for the store. Set the option Port.");

        int[] From(int port) => [.. Enumerable.Range(0, count).Select(i => port + (i * Step))];
    }

    private static string[] ReadRemoved(DirectoryInfo node)
    {
        try
        {
            byte[] text = File.ReadAllBytes(System.IO.Path.Combine(node.FullName, "nodes.json"));
            return JsonSerializer.Deserialize<NodeList>(text, JsonSerializerOptions.Web)?.Removed ?? [];
        }
        catch (Exception cause) when (cause is IOException or JsonException)
        {
            // A node that has run alone has no list, and a replica reports a damaged one.
            return [];
        }
    }

    private static bool IsLocked(string file)
    {
        try
        {
            using FileStream probe = new(file, FileMode.Open, FileAccess.Read, FileShare.None);
            return false;
        }
        catch (IOException cause)
        {
            return cause is not FileNotFoundException;
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using TcpListener probe = new(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private sealed record NodeList(string[]? Removed);
}

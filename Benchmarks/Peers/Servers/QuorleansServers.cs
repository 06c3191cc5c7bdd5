using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>Three published silos, one process each, as in <c>Samples/cluster</c>.</summary>
internal sealed class QuorleansServers(ClusterProcesses cluster) : IPeerServers
{
    /// <inheritdoc/>
    public string Endpoints => cluster.Config;

    /// <inheritdoc/>
    public IReadOnlyList<int> ProcessIds => [.. cluster.Nodes.Select(node => cluster[node].Id)];

    /// <summary>Starts them.</summary>
    public static Task<IPeerServers> StartAsync(string folder, string silo, CancellationToken cancellationToken) =>
        StartAsync(folder, silo, static _ => { });

    /// <summary>Starts them with a secret, so that all connections have mutual TLS.</summary>
    public static Task<IPeerServers> StartWithTlsAsync(string folder, string silo, CancellationToken cancellationToken) =>
        StartAsync(folder, silo, static cluster => cluster.UseSecret());

    /// <summary>Starts them with direct connections for Raft's RPCs.</summary>
    public static Task<IPeerServers> StartDirectAsync(string folder, string silo, CancellationToken cancellationToken) =>
        StartAsync(folder, silo, static cluster => cluster.AddSettings("\"raftTransport\": \"direct\""));

    private static async Task<IPeerServers> StartAsync(string folder, string silo, Action<ClusterProcesses> configure)
    {
        ClusterProcesses cluster = new(folder) { Silo = silo, Dashboard = true };
        try
        {
            configure(cluster);
            await cluster.StartAsync([.. cluster.Nodes]);
            return new QuorleansServers(cluster);
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => cluster.DisposeAsync();
}

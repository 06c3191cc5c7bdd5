using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Microsoft.Extensions.Hosting;

/// <summary>Checks before a deployment that a build can read the stored states and the waiting events.</summary>
/// <remarks>Build the host as for its start, with the deployment's ServiceId, and do not start it. The check changes no store.</remarks>
public static class QuorleansClassCheckExtensions
{
    /// <summary>Reads a snapshot of a running cluster with the host's classes. It connects as a client.</summary>
    /// <param name="gateway">A silo's <c>host:port</c> for clients.</param>
    /// <param name="configure">Sets the secret, and the ClusterId of a separate store. The default is the host's ClusterId.</param>
    /// <exception cref="ClerkException">The cluster cannot be reached.</exception>
    /// <exception cref="InvalidOperationException">The host has no Quorleans grain storage, or a node has dropped the snapshot.</exception>
    public static async Task<ClassReport> CheckClassesAgainstClusterAsync(
        this IHost host, string gateway, Action<ClerkConnectionOptions>? configure = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentException.ThrowIfNullOrWhiteSpace(gateway);
        ClusterOptions ids = host.Services.GetRequiredService<IOptions<ClusterOptions>>().Value;
        ClerkConnectionOptions cluster = new() { Gateways = { gateway }, ClusterId = ids.ClusterId, ServiceId = ids.ServiceId };
        configure?.Invoke(cluster);
        await using ClerkConnection connection = new(cluster, TimeProvider.System, loggers: null);
        await using StoreCapture snapshot = await connection.Clerk.CaptureAsync(cancellationToken);
        return await NewCheck(host, _ => [RangeReaders.Of(snapshot.ScanAsync)]).RunAsync(cancellationToken);
    }

    /// <summary>Reads the newest restore point of an archive with the host's classes.</summary>
    /// <param name="archive">Its location and its key. A relative folder is below the current directory.</param>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    /// <exception cref="InvalidOperationException">The host has no Quorleans grain storage.</exception>
    public static async Task<ClassReport> CheckClassesAgainstArchiveAsync(
        this IHost host, ArchiveOptions archive, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(archive);
        try
        {
            using TimedStorage storage = ArchiveLocation.Open(archive.Resolve(Environment.CurrentDirectory).Location, TimeProvider.System);
            ArchiveReader reader = await ArchiveReader.OpenAsync(new(storage, new ArchiveKeys(archive.Key)), cancellationToken);
            RestorePoint point = await reader.FindAsync(timeMs: null, cancellationToken);
            return await NewCheck(host, range => ShardsOf(point, range)).RunAsync(cancellationToken);
        }
        catch (ArchiveException e)
        {
            throw new IOException($"Cannot check the classes against the archive {archive}: {e.Message}", e);
        }
    }

    private static ClassCheck NewCheck(IHost host, Func<KeyRange, IEnumerable<RangeReader>> parts) =>
        new(host.Services, parts) { NameOf = static (state, shapes) => new GrainNames([(state.Scope, shapes)]).Of(state.Grain) };

    // Only the keys of one shard are in order.
    private static IEnumerable<RangeReader> ShardsOf(RestorePoint point, KeyRange all) =>
        (all.TryGetShard(point.Shards, out ShardId only) ? [only.Value] : Enumerable.Range(0, point.Shards.ShardCount))
        .Select(shard => (RangeReader)((range, _, cancellationToken) => point.ReadAsync(shard, range, cancellationToken)
            .Select(static item => new ScanItem(item.Key, item.Value, item.Revision))));
}

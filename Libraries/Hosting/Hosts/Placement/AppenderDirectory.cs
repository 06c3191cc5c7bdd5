using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;
using Quorleans.Providers.Streams.Appending;

namespace Quorleans.Hosting;

/// <summary>Finds appenders by the leaders that the Clerk knows. A former leader declines, and the Clerk then finds the new one.</summary>
internal sealed class AppenderDirectory(
    NodeHost host, SiloLocator silos, IClusterManifestProvider manifests, IGrainFactory grains, IServiceProvider services)
    : IAppenderDirectory
{
    private static readonly GrainType Appender = GrainType.Create(QueueAppenderGrain.TypeName);
    private readonly ConcurrentDictionary<string, IQueueAppenderGrain> _byNode = [];

    private OrleansClerk Clerk => field ??= services.GetRequiredService<OrleansClerk>();

    /// <inheritdoc/>
    public IQueueAppenderGrain? FindRemote(ReadOnlySpan<byte> key) =>
        host.Service is { } own && Clerk.LeaderOf(key) is { } leader && leader != own.Node && HasAppender(leader)
            ? _byNode.GetOrAdd(leader, static (node, all) => all.GetGrain<IQueueAppenderGrain>(GrainId.Create(Appender, node)), grains)
            : null;

    private bool HasAppender(string node) => silos.TryFind(node, out SiloAddress? silo)
        && manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest) && manifest.Grains.ContainsKey(Appender);
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Grains.MapReduce;
using Quorleans.Grains.Placement;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.MapReduce.Tasks.Workers;

namespace Quorleans.Hosting;

/// <summary>The services with which a silo coordinates jobs and runs their tasks.</summary>
internal static class JobServices
{
    /// <summary>The folder in a node's data directory.</summary>
    private const string FolderName = "mr";

    /// <summary>Adds the services. The node's <see cref="NodeOptions"/> must be registered.</summary>
    public static void AddJobs(this IServiceCollection services)
    {
        services.TryAddSingleton(static provider => provider.GetRequiredService<NodeOptions>().MapReduce ?? new MapReduceShare(new MapReduceOptions()));
        services.TryAddSingleton(new CoordinatorOptions());
        services.TryAddSingleton(static provider => provider.GetRequiredService<MapReduceShare>().Options.Allowed);
        services.TryAddSingleton(static provider =>
        {
            NodeOptions node = provider.GetRequiredService<NodeOptions>();
            MapReduceShare share = provider.GetRequiredService<MapReduceShare>();
            return new TrackerOptions
            {
                Node = node.Name,
                Folder = Path.Combine(node.DataDirectory, FolderName),
                Machine = share.Options.MachineOf?.Invoke(node.Name) ?? share.Options.Machine ?? Environment.MachineName,
                Slots = share.Slots,
                Allowed = share.Options.Allowed,
            };
        });
        services.TryAddSingleton<IMapOutputEndpoint>(static provider => new MapOutputEndpoint(
            provider.GetRequiredService<NodeOptions>().Address, provider.GetRequiredService<IOptions<EndpointOptions>>().Value.AdvertisedIPAddress,
            provider.GetService<ClusterConfiguration>() is { SendsTls: true } or { HasApplicationTls: true },
            provider.GetRequiredService<ILoggerFactory>()));
        services.TryAddSingleton<IStoreScanner, ClerkStoreScanner>();
        services.TryAddSingleton(static _ => new JobOutput());
        services.TryAddSingleton(static _ => new TaskRunner());
        services.AddSingleton(static provider => new InProcessHost(provider.GetRequiredService<TaskRunner>(), TimeProvider.System));
        services.AddSingleton(static provider =>
        {
            MapReduceOptions options = provider.GetRequiredService<MapReduceShare>().Options;
            return new WorkerHost(options.Workers with { Slots = options.Slots });
        });
        services.TryAddSingleton<IAttemptHost>(static provider => new AttemptHosts(
            provider.GetRequiredService<InProcessHost>(),
            () => provider.GetRequiredService<MapReduceShare>().Options.AssembliesInProcess ? provider.GetRequiredService<InProcessHost>() : provider.GetRequiredService<WorkerHost>()));
        services.AddSingleton<TrackerService>();
        services.AddSingleton(static provider => new TrackerSurvey(
            () => provider.GetService<PeerClient>()?.Configuration.Nodes.Select(static node => node.Name).ToArray() ?? [],
            provider.GetRequiredService<SiloLocator>(), provider.GetRequiredService<IGrainFactory>()));
    }
}

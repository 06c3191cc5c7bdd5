using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Adds the Clerk and its relatives to a silo or client, with the system's clock: the host's default one may be an application's, which stands still in tests.</summary>
internal static class StoreClients
{
    /// <summary>Adds them, unless the application has its own.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="options">Returns the Clerk's options.</param>
    public static void AddStoreClients(this IServiceCollection services, Func<IServiceProvider, ClerkOptions> options)
    {
        services.TryAddSingleton(provider => CreateClerk(provider, options(provider)));
        services.TryAddSingleton<IShardController>(static provider => new ShardController(provider.GetRequiredService<IGrainFactory>(), provider.GetService<INodeGateways>(), TimeProvider.System));
        services.TryAddSingleton<IJobs>(static provider => new JobsClient(provider.GetRequiredService<IGrainFactory>(), TimeProvider.System, provider.GetService<INodeGateways>()));
        services.AddQuorleansClerk();
    }

    /// <summary>Creates a Clerk with the host's routes. The caller must dispose it.</summary>
    public static OrleansClerk CreateClerk(IServiceProvider provider, ClerkOptions options) => new(
        provider.GetRequiredService<IGrainFactory>(), options, TimeProvider.System, provider.GetService<ConnectionWatch>(),
        provider.GetService<INodeGateways>(), provider.GetService<IHomeNode>(), provider.GetService<INodeLinks>(),
        provider.GetService<ClerkOwner>());
}

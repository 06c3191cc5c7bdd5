using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Hosting;

namespace Orleans.Hosting;

/// <summary>Applies the recommended settings of a release. See <c>docs/hosting.md</c>.</summary>
public static class QuorleansDefaultsExtensions
{
    /// <summary>
    /// Applies the settings that a release recommends for production: the placement beside the data, load shedding, limits for the heap
    /// and for the directory's cache, and fast failure detection outside Development. Call it once on each silo.
    /// </summary>
    /// <param name="silo">The silo's builder.</param>
    /// <param name="defaults">A release, such as <see cref="QuorleansDefaults.V0_11"/>.</param>
    /// <remarks>The application's own settings win, whether it makes them before or after this call.</remarks>
    /// <exception cref="ClusterException">An earlier call had other defaults, or the heap already exceeds the lower limit.</exception>
    public static ISiloBuilder UseQuorleansDefaults(this ISiloBuilder silo, QuorleansDefaults defaults)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(defaults);
        IServiceCollection services = silo.Services;
        if (FindInstance<QuorleansDefaults>(services) is { } earlier)
        {
            return earlier == defaults ? silo : throw new ClusterException(
                ClusterError.Configuration,
                "UseQuorleansDefaults was called twice with different parts, but a part cannot be removed again. Keep only one call.");
        }

        services.AddSingleton(defaults);
        if (defaults.Placement) DataPlacement.AddAsDefaultTo(services);
        if (defaults.LoadShedding) silo.UseQuorleansLoadShedding();
        if (defaults.HeapLimit) ContainerHeap.Protect(services, keepsLimit: ContainerHeap.IsLimitConfigured);
        if (defaults.DirectoryCache)
            ConfigureFirst<GrainDirectoryOptions>(services, static cache => cache.CacheSize = ContainerHeap.OfProcess.DirectoryEntries);
        if (defaults.FailureDetection && FindInstance<IHostEnvironment>(services)?.IsDevelopment() != true) AddFailureDetection(services);
        return silo;
    }

    private static void AddFailureDetection(IServiceCollection services)
    {
        ConfigureFirst<ClusterMembershipOptions>(services, FailureDetection.SetProbes);
        ConfigureFirst<ConnectionOptions>(services, FailureDetection.SetReconnection);
        services.AddOptions<ClusterMembershipOptions>().Validate(static options =>
        {
            // The bounds depend on the application's settings, and only a validation is sure to run after all of these.
            FailureDetection.SetMissingBounds(options);
            return true;
        });
        BusySilos.AddTo(services);
    }

    // Options are configured in the order of the services, so each setting of the application comes later.
    private static void ConfigureFirst<TOptions>(IServiceCollection services, Action<TOptions> configure)
        where TOptions : class =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<TOptions>>(new ConfigureOptions<TOptions>(configure)));

    private static T? FindInstance<T>(IServiceCollection services)
        where T : class =>
        services.LastOrDefault(static service => service.ServiceType == typeof(T) && !service.IsKeyedService)?.ImplementationInstance as T;
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Grains;

namespace Quorleans.Hosting;

/// <summary>Keeps a wrong or corrected clock from stopping a silo. See docs/internals/decisions/0042-clocks.md.</summary>
internal static class SiloClocks
{
    // These areas of Orleans wait until a date. Grains see none of their clocks.
    private static readonly string[] Areas =
        [TimeProviderNames.Membership, TimeProviderNames.SystemTimers, TimeProviderNames.ActivationManagement];

    /// <summary>Adds the host's <see cref="ClusterClock"/>. In a silo, <see cref="NodeHost"/> starts it when the nodes answer.</summary>
    public static void AddClusterClock(IServiceCollection services) => services.AddSingleton(static host =>
    {
        TimeProvider machine = host.GetService<NodeHost>() is null
            ? TimeProvider.System
            : host.GetRequiredKeyedService<TimeProvider>(StoreClock.Key);
        ClusterClock clock = new(PeerClocks.For(host, machine), machine, host.GetRequiredService<ILogger<ClusterClock>>());
        if (host.GetService<NodeHost>() is null) _ = clock.StartAsync();
        return clock;
    });

    /// <summary>Lets Orleans' timers follow the cluster's time. The application's own clocks and options take precedence.</summary>
    public static void AddTo(IServiceCollection services)
    {
        AddClusterClock(services);
        foreach (string area in Areas)
            services.TryAddKeyedSingleton(area, static (silo, _) => silo.FindReplacedClock() ?? new ForwardClock(silo.GetClusterClock()));

        // This rule compares the start time in a joining silo's gossip with the receiver's clock. Probes find a dead joining silo anyway,
        // and a living one gives up by itself.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<ClusterMembershipOptions>>(
            new ConfigureOptions<ClusterMembershipOptions>(static options => options.EvictWhenMaxJoinAttemptTimeExceeded = false)));
    }
}

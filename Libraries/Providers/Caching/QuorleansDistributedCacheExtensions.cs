using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Options;
using Quorleans;
using Quorleans.Providers;
using Quorleans.Providers.Caching;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a distributed cache that is kept in Quorleans.</summary>
public static class QuorleansDistributedCacheExtensions
{
    /// <summary>
    /// Adds <see cref="IDistributedCache"/>, which sessions and <c>HybridCache</c> use. Applications that share a store need different values of
    /// <see cref="QuorleansDistributedCacheOptions.KeyPrefix"/>; otherwise they read each other's entries. The host needs an <see cref="Quorleans.Clerk.IClerk"/>: from <c>UseQuorleans</c>, or <c>AddQuorleansClerk</c>.
    /// </summary>
    public static IServiceCollection AddQuorleansDistributedCache(this IServiceCollection services, Action<QuorleansDistributedCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<QuorleansDistributedCacheOptions>();
        if (configure is not null) services.Configure(configure);
        return services.AddSingleton<IDistributedCache>(static provider =>
        {
            QuorleansDistributedCacheOptions options = provider.GetRequiredService<IOptions<QuorleansDistributedCacheOptions>>().Value;
            return new QuorleansDistributedCache(provider.GetClerk(options.ClerkKey), options.KeyPrefix, provider.GetCalendar());
        });
    }
}

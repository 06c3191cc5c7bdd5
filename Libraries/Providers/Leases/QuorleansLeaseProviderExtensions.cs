using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.LeaseProviders;
using Quorleans;
using Quorleans.Providers;
using Quorleans.Providers.Leases;

namespace Orleans.Hosting;

/// <summary>Adds Orleans' leases that are kept in Quorleans.</summary>
public static class QuorleansLeaseProviderExtensions
{
    /// <summary>Adds <see cref="ILeaseProvider"/>, which stream providers with <c>UseLeaseBasedQueueBalancer</c> need. <c>UseQuorleans</c> includes it.</summary>
    /// <param name="clerkKey">The key of the <see cref="Quorleans.Clerk.IClerk"/> in the host's services; null for the one without a key.</param>
    public static ISiloBuilder UseQuorleansLeaseProvider(this ISiloBuilder builder, object? clerkKey = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSingleton<ILeaseProvider>(provider => new QuorleansLeaseProvider(
            provider.GetClerk(clerkKey), provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, provider.GetCalendar()));
        return builder;
    }
}

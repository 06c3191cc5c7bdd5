using Microsoft.AspNetCore.SignalR;
using Quorleans.Providers.Backplanes;
using Quorleans.Providers.SignalR;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a backplane to SignalR.</summary>
public static class QuorleansSignalRExtensions
{
    /// <summary>
    /// Lets all hubs reach the connections, users and groups of every process with the same <c>ServiceId</c> and <c>ClusterId</c>.
    /// Messages are not stored, and sticky sessions remain necessary. Call it in each silo and Orleans client that maps a hub or uses
    /// <see cref="IHubContext{THub}"/>. The host needs <c>UseQuorleans</c>, or <c>UseQuorleansClustering</c> on a client.
    /// </summary>
    public static ISignalRServerBuilder AddQuorleans(this ISignalRServerBuilder signalR)
    {
        ArgumentNullException.ThrowIfNull(signalR);
        IServiceCollection services = signalR.Services;
        services.AddSingleton(typeof(HubLifetimeManager<>), typeof(QuorleansHubLifetimeManager<>));
        if (services.Any(static service => service.ServiceType == typeof(HubExchange))) return signalR;
        services.AddSingleton<HubExchange>().AddTransient<DisposalNotice>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<HubExchange>());
        services.AddSingleton<ILifecycleParticipant<IClusterClientLifecycle>>(
            static provider => provider.GetRequiredService<HubExchange>());
        return signalR;
    }
}

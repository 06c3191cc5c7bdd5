using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Metadata;
using Orleans.Providers;
using Quorleans.Providers;
using Quorleans.Providers.Indexes;

namespace Orleans.Hosting;

/// <summary>Adds indexes of grain states.</summary>
public static class QuorleansIndexExtensions
{
    /// <summary>
    /// Adds an index to a Quorleans grain storage provider. If the store does not have it, it is built in the background.
    /// </summary>
    /// <param name="provider">The name of the provider that stores the indexed state. Default: the default provider.</param>
    public static ISiloBuilder AddQuorleansIndex(
        this ISiloBuilder builder, GrainIndex index, string provider = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(index);
        ArgumentException.ThrowIfNullOrEmpty(provider);
        builder.Services.AddSingleton(new IndexRegistration(provider, index));
        builder.Services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, IndexValidator>());
        return builder;
    }

    /// <summary>Adds the services that the indexes and the expiry of a provider need.</summary>
    internal static void AddIndexServices(this IServiceCollection services, string provider)
    {
        if (!services.Any(static service => service.ServiceType == typeof(IndexedProvider)))
        {
            services.Insert(0, ServiceDescriptor.Singleton<IGrainPropertiesProvider, EarlierWriters.Announcement>());
            services.AddSingleton<IndexService>().Insert(0, ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>>(
                static silo => silo.GetRequiredService<IndexService>()));
        }

        services.AddSingleton(new IndexedProvider(provider));
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, IndexValidator>());
    }
}

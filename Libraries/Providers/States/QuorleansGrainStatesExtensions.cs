using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Providers;
using Orleans.Serialization;
using Orleans.Storage;
using Quorleans.Providers;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Streams;

namespace Orleans.Hosting;

/// <summary>Lets an Orleans client read and query grain states.</summary>
public static class QuorleansGrainStatesExtensions
{
    /// <summary>
    /// Adds the <see cref="GrainStates"/> of a storage provider to a client, which needs the silos' ServiceId and their state classes.
    /// It reads from the store directly, so no call filter of a grain applies.
    /// </summary>
    /// <param name="provider">The provider's name, which is the service's key. Default: the default provider, which needs no key.</param>
    /// <param name="configure">Sets <c>KeyPrefix</c>, <c>GrainStorageSerializer</c> and <c>ClerkKey</c>, if the silos do.</param>
    public static IClientBuilder AddQuorleansGrainStates(
        this IClientBuilder builder, string provider = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME,
        Action<QuorleansGrainStorageOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(provider);
        IServiceCollection services = builder.Services;
        if (configure is not null) services.Configure(provider, configure);
        TestClientClerk.AddTo(services);

        // Orleans registers its serializer of states only in silos.
        services.TryAddSingleton<OrleansJsonSerializer>();
        services.TryAddSingleton<IGrainStorageSerializer, JsonGrainStorageSerializer>();
        QuorleansGrainStorageExtensions.AddReadServices(services, provider);
        return builder;
    }

    /// <summary>Lets the client's <see cref="GrainStates"/> read changed classes as silos with strict classes do.</summary>
    public static IClientBuilder UseQuorleansStrictClasses(this IClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddSingleton<StrictClasses>();
        return builder;
    }
}

using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Storage;
using Quorleans.Providers.Configuration;

// A client often reads the same appsettings.json as the silos, and refuses to start when a provider in it has no builder for clients.
[assembly: RegisterProvider("Quorleans", "GrainStorage", "Silo", typeof(GrainStorageBuilder))]
[assembly: RegisterProvider("Quorleans", "GrainStorage", "Client", typeof(GrainStorageBuilder))]
[assembly: RegisterProvider("Quorleans", "Reminders", "Silo", typeof(RemindersBuilder))]
[assembly: RegisterProvider("Quorleans", "Reminders", "Client", typeof(RemindersBuilder))]
[assembly: RegisterProvider("Quorleans", "Streaming", "Silo", typeof(StreamsBuilder))]
[assembly: RegisterProvider("Quorleans", "Streaming", "Client", typeof(StreamsBuilder))]

namespace Quorleans.Providers.Configuration;

/// <summary>Adds grain storage for <c>"ProviderType": "Quorleans"</c> in a child of the section <c>Orleans:GrainStorage</c>.</summary>
internal sealed class GrainStorageBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    /// <inheritdoc/>
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddQuorleansGrainStorage(name ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, options =>
        {
            options.Configure(storage =>
                DurationSettings.Check(configurationSection, nameof(storage.ExpireAfter), nameof(storage.ExpireAfterByGrainType)));
            options.Bind(configurationSection).Services.AddSingleton(new ReadSection(configurationSection.Path));
            options.Configure<IServiceProvider>((storage, services) =>
            {
                storage.ClerkKey = ClerkKey.Of(configurationSection) ?? storage.ClerkKey;
                if (configurationSection["SerializerKey"] is { Length: > 0 } serializer)
                    storage.GrainStorageSerializer = services.GetRequiredKeyedService<IGrainStorageSerializer>(serializer);
            });
        });

    /// <inheritdoc/>
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        // Only silos store grain states.
    }
}

/// <summary>Adds reminders for <c>"ProviderType": "Quorleans"</c> in the section <c>Orleans:Reminders</c>.</summary>
internal sealed class RemindersBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    /// <inheritdoc/>
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseQuorleansReminderService(options =>
        {
            options.Bind(configurationSection).Services.AddSingleton(new ReadSection(configurationSection.Path));
            options.Configure(reminders => reminders.ClerkKey = ClerkKey.Of(configurationSection) ?? reminders.ClerkKey);
        });

    /// <inheritdoc/>
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        // Only silos keep reminders.
    }
}

/// <summary>Adds streams for <c>"ProviderType": "Quorleans"</c> in a child of the section <c>Orleans:Streaming</c>.</summary>
internal sealed class StreamsBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    /// <inheritdoc/>
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddQuorleansStreams(name!, Bind(builder.Services, configurationSection));

    /// <inheritdoc/>
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddQuorleansStreams(name!, Bind(builder.Services, configurationSection));

    private static Action<QuorleansStreamOptions> Bind(IServiceCollection services, IConfigurationSection section)
    {
        services.AddSingleton(new ReadSection(section.Path));
        return options =>
        {
            DurationSettings.Check(section, nameof(options.RetentionTime), nameof(options.MaxDeliveryTime));
            section.Bind(options);
            options.ClerkKey = ClerkKey.Of(section) ?? options.ClerkKey;
        };
    }
}

/// <summary>Reads which Clerk a provider uses.</summary>
internal static class ClerkKey
{
    /// <summary>The setting <c>ServiceKey</c>, which Orleans' providers use for the key of their client object.</summary>
    /// <param name="section">The provider's section.</param>
    /// <returns>The key, or null for the Clerk without one.</returns>
    /// <exception cref="OrleansConfigurationException">The section has a connection string, which this provider cannot use.</exception>
    public static string? Of(IConfigurationSection section)
    {
        foreach (string setting in (ReadOnlySpan<string>)["ConnectionString", "ConnectionName"])
        {
            if (section[setting] is { Length: > 0 })
                throw new OrleansConfigurationException(
                    $"{section.Path}:{setting} is set, but this provider uses a connection that the application registers. Remove it, or register an IClerk under a key and name the key in {section.Path}:ServiceKey.");
        }

        return section["ServiceKey"] is { Length: > 0 } key ? key : null;
    }
}

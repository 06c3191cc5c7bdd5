using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Reminders;
using Quorleans;
using Quorleans.Providers;
using Quorleans.Providers.Configuration;
using Quorleans.Providers.Reminders;

namespace Orleans.Hosting;

/// <summary>Adds reminders that are kept in Quorleans.</summary>
/// <remarks>Invalid options stop the start of the silo with an <see cref="OrleansConfigurationException"/>.</remarks>
public static class QuorleansReminderExtensions
{
    /// <summary>Adds Orleans' reminder service and keeps its reminders in Quorleans. A silo has one reminder service.</summary>
    public static ISiloBuilder UseQuorleansReminderService(this ISiloBuilder builder, Action<QuorleansReminderOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.UseQuorleansReminderService(configure);
        return builder;
    }

    /// <inheritdoc cref="UseQuorleansReminderService(ISiloBuilder, Action{QuorleansReminderOptions}?)"/>
    public static ISiloBuilder UseQuorleansReminderService(this ISiloBuilder builder, Action<OptionsBuilder<QuorleansReminderOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.UseQuorleansReminderService(configure);
        return builder;
    }

    /// <summary>Adds Orleans' reminder service and keeps its reminders in Quorleans.</summary>
    public static IServiceCollection UseQuorleansReminderService(this IServiceCollection services, Action<QuorleansReminderOptions>? configure = null) =>
        services.UseQuorleansReminderService((OptionsBuilder<QuorleansReminderOptions> options) =>
        {
            if (configure is not null) options.Configure(configure);
        });

    /// <inheritdoc cref="UseQuorleansReminderService(IServiceCollection, Action{QuorleansReminderOptions}?)"/>
    public static IServiceCollection UseQuorleansReminderService(this IServiceCollection services, Action<OptionsBuilder<QuorleansReminderOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddReminders();
        configure(services.AddOptions<QuorleansReminderOptions>());
        services.AddTransient<IConfigurationValidator, ReminderValidator>();
        UnreadSettings.Add(services);
        MemoryProviders.Add(services);
        services.ConfigureFormatter<QuorleansReminderOptions>();
        services.AddSingleton<IReminderTable>(static provider =>
        {
            QuorleansReminderOptions options = provider.GetRequiredService<IOptions<QuorleansReminderOptions>>().Value;
            return new QuorleansReminderTable(
                provider.GetClerk(options.ClerkKey),
                new ReminderKeys(provider.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, options.KeyPrefix),
                TimeProvider.System,
                provider.GetRequiredService<ILogger<QuorleansReminderTable>>());
        });
        services.TryAddKeyedSingleton(ReminderTimeProviderNames.Reminders, static (provider, _) => CreateServiceClock(provider));
        return services;
    }

    // A table that the application has added later would store the times of a clock with a lead.
    private static TimeProvider CreateServiceClock(IServiceProvider services) =>
        services.FindReplacedClock() ?? (services.GetService<IReminderTable>() is QuorleansReminderTable table
            ? table.ServiceClock = new ForwardClock(services.GetClusterClock())
            : TimeProvider.System);
}

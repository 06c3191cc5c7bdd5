using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams;

namespace Quorleans.Providers;

/// <summary>Finds the Clerk in the host's services.</summary>
internal static class ClerkServices
{
    /// <summary>The Clerk that an option names. States and reminders have system keys, which applications cannot write.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="key">Its key, or null.</param>
    public static IClerk GetClerk(this IServiceProvider services, object? key) => services.GetPlainClerk(key).ForSystemKeys();

    /// <summary>The same Clerk as the application has it. Only this one takes captures.</summary>
    public static IClerk GetPlainClerk(this IServiceProvider services, object? key) => key is null
        ? services.GetService<IClerk>() ?? services.GetService<TestClientClerk>()?.Clerk ?? services.GetRequiredService<IClerk>()
        : services.GetRequiredKeyedService<IClerk>(key);

    /// <summary>The limits of a Clerk's cluster for keys, values and transactions.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="key">The Clerk's key, or null.</param>
    public static KeyValueLimits GetLimits(this IServiceProvider services, object? key)
    {
        KeyValueLimits common = KeyValueLimits.Default, host = services.GetService<IOptions<ClerkOptions>>()?.Value.Limits ?? common;
        // The options are those of the Clerk without a key. Another one may reach a cluster without its larger values. Smaller ones are right everywhere.
        return key is null || host.MaxValueBytes <= common.MaxValueBytes ? host : common;
    }

    /// <summary>Checks that a Clerk is registered, without creating it.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="key">Its key, or null.</param>
    /// <param name="provider">The provider that needs it, for the message.</param>
    /// <exception cref="OrleansConfigurationException">No Clerk is registered.</exception>
    public static void RequireClerk(this IServiceProvider services, object? key, string provider)
    {
        bool exists = key is null
            ? services.GetService<IServiceProviderIsService>()?.IsService(typeof(IClerk)) != false
            : services.GetService<IServiceProviderIsKeyedService>()?.IsKeyedService(typeof(IClerk), key) != false;
        if (exists || (key is null && services.GetService<TestClientClerk>() is not null)) return;
        throw new OrleansConfigurationException(key is null
            ? $"{provider} needs a connection to Quorleans: no {nameof(IClerk)} is registered in this host. Call UseQuorleans, "
                + "or UseQuorleansClustering on a client, or AddQuorleansClerk(\"host:port\") for a separate store."
            : $"{provider} needs the {nameof(IClerk)} with the key '{key}', which is not registered in this host. Register it with AddQuorleansClerk(key, \"host:port\"), or correct the key.");
    }
}

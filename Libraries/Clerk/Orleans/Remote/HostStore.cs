using Microsoft.Extensions.DependencyInjection;

namespace Quorleans.Clerk;

/// <summary>
/// Marks a host whose <see cref="IClerk"/> without a key is that of <c>UseQuorleans</c>. Its grain states, reminders and membership table are in that store, so a second store needs a key.
/// </summary>
internal sealed class HostStore
{
    /// <summary>Marks the host.</summary>
    /// <param name="services">The host's services.</param>
    /// <exception cref="OrleansConfigurationException">It has a connection to another store without a key.</exception>
    public static void Mark(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(ClerkConnection) && !service.IsKeyedService)) throw Refusal();
        services.AddSingleton<HostStore>();
    }

    /// <summary>Refuses a connection without a key in a host that is marked.</summary>
    /// <param name="services">The host's services.</param>
    /// <exception cref="OrleansConfigurationException">The host is marked.</exception>
    public static void RefuseAnother(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(HostStore))) throw Refusal();
    }

    private static OrleansConfigurationException Refusal() => new(
        "The application has two stores for the same IClerk: that of UseQuorleans or UseQuorleansClustering, and that of AddQuorleansClerk(\"host:port\"). Give the second one a key: "
        + "AddQuorleansClerk(\"archive\", \"host:port\"). The application gets it by [FromKeyedServices(\"archive\")], and a grain storage by its option ClerkKey.");
}

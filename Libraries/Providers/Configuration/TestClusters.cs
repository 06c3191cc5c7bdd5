using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;

namespace Quorleans.Providers.Configuration;

/// <summary>Recognizes the silos and clients of Orleans' two test clusters, by marks that no application's own host has.</summary>
internal static class TestClusters
{
    /// <summary>Whether a host belongs to an <c>InProcessTestCluster</c>, which adds its registrations after the test's.</summary>
    public static bool IsInProcess(IServiceCollection registered) => registered.Any(static service => service.IsKeyedService
        ? service.KeyedImplementationFactory?.Method.DeclaringType?.Namespace == OrleansPrivates.TestTransport
        : service.ImplementationInstance is IMembershipTable table
            && table.GetType().Assembly.GetName().Name == OrleansPrivates.TestingHost);

    /// <summary>The ServiceId in the options of the host's <c>TestCluster</c>; null if the host belongs to none.</summary>
    /// <remarks>
    /// A silo of <c>StandaloneSiloHandle</c> does not count, because its process shares no temporary folder with the other silos. It gets
    /// its settings as an argument.
    /// </remarks>
    public static string? FindClassic(IServiceProvider services) =>
        services.GetService<IConfiguration>() is { } settings && settings[OrleansPrivates.TestClusterSetting] is not null
        && AppDomain.CurrentDomain.GetAssemblies().Any(static one => one.GetName().Name == OrleansPrivates.TestingHost)
        && !Environment.CommandLine.Contains(OrleansPrivates.TestClusterSetting, StringComparison.Ordinal)
            ? settings["Orleans:ServiceId"]
            : null;
}

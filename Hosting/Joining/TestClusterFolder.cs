using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>
/// Gives each of Orleans' <c>InProcessTestCluster</c>s a data directory of its own, unless one is set. In the default directory, test
/// clusters that run side by side would join each other, and each would wait for the nodes of earlier tests.
/// </summary>
/// <param name="registered">The silo's registrations. The test cluster adds its own after the application's.</param>
/// <param name="cluster">Has the service id, which is random for each test cluster.</param>
internal sealed class TestClusterFolder(IServiceCollection registered, IOptions<ClusterOptions> cluster)
    : IPostConfigureOptions<QuorleansOptions>
{
    private static readonly Lazy<string> Root = new(CreateRoot);

    /// <inheritdoc/>
    public void PostConfigure(string? name, QuorleansOptions options)
    {
        if (options is not { Sets.Directory: false, NamesCluster: false } || !registered.Any(IsTestMembership)) return;
        string folder = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(cluster.Value.ServiceId)), 0, 8);
        options.DataDirectory = Path.Combine(Root.Value, folder);
    }

    private static bool IsTestMembership(ServiceDescriptor service) =>
        service.ServiceType == typeof(IMembershipTable) && !service.IsKeyedService
        && service.ImplementationInstance?.GetType().Assembly.GetName().Name == "Orleans.TestingHost";

    // The data outlives the silos, because a test may restart all of them.
    private static string CreateRoot()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("quorleans-tests-");
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            try
            {
                root.Delete(recursive: true);
            }
            catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
            {
                // A silo was not stopped, and still writes there.
            }
        };
        return root.FullName;
    }
}

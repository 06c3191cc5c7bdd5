using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Providers.Configuration;

namespace Quorleans.Hosting;

/// <summary>A silo's knowledge of its <c>InProcessTestCluster</c> or <c>TestCluster</c>.</summary>
/// <param name="Identity">Tells it from an earlier cluster in the same folder, to which a test may have given the same ids.</param>
/// <param name="InitialSilos">The number of silos that <c>DeployAsync</c> starts.</param>
/// <param name="StartsTogether">Whether they all start at once. A <c>TestCluster</c> awaits its primary first.</param>
/// <param name="SiloNumber">The silo's instance number, from 0; null if the test has named the silo itself.</param>
internal sealed record TestClusterInfo(object Identity, int InitialSilos, bool StartsTogether, int? SiloNumber)
{
    private const string CountOption = "InitialSilosCount";

    // TestNodes keeps each identity until the process ends. A separate object lets the garbage collector free the cluster.
    private static readonly ConditionalWeakTable<object, object> Identities = [];

    /// <summary>Reads it from a silo's services; null if the silo belongs to no test cluster in this process.</summary>
    public static TestClusterInfo? Find(IServiceProvider silo)
    {
        if (TestClusters.FindClassic(silo) is not null)
        {
            IConfiguration settings = silo.GetRequiredService<IConfiguration>();
            int? number = NumberOf(settings["Orleans:Name"] ?? "");
            string identity = $"{settings["Orleans:ClusterId"]}:{settings["BaseSiloPort"]}";
            return new(identity, settings.GetValue<int>(CountOption), StartsTogether: false, number);
        }

        object? cluster = FindInProcessCluster(silo);
        if (Read(Read(cluster, "Options"), CountOption) is not short count) return null;
        string name = silo.GetRequiredService<IOptions<SiloOptions>>().Value.SiloName;
        return new(Identities.GetOrCreateValue(cluster!), count, StartsTogether: true, NumberOf(name));
    }

    // An InProcessTestCluster passes its options to no silo. But the action that sets the silo's ids has captured the cluster.
    private static object? FindInProcessCluster(IServiceProvider silo) => silo.GetServices<IConfigureOptions<ClusterOptions>>()
        .OfType<ConfigureNamedOptions<ClusterOptions>>()
        .SelectMany(static step => CapturedBy(step.Action?.Target))
        .FirstOrDefault(static owner => owner?.GetType().FullName == $"{OrleansPrivates.TestingHost}.InProcessTestCluster");

    private static IEnumerable<object?> CapturedBy(object? closure) =>
        closure is null ? [] : [closure, .. closure.GetType().GetFields().Select(variable => variable.GetValue(closure))];

    private static object? Read(object? owner, string property) => owner?.GetType().GetProperty(property)?.GetValue(owner);

    private static int? NumberOf(string siloName) => siloName.Split('_') switch
    {
        ["Primary"] => 0,
        ["Silo" or "Secondary", var digits] when byte.TryParse(digits, CultureInfo.InvariantCulture, out byte number) => number,
        _ => null,
    };
}

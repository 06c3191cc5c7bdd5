using Orleans.TestingHost;

namespace Quorleans.Testing;

/// <summary>The common operations of Orleans' two test clusters, which have no common type.</summary>
internal abstract class ClusterAdapter
{
    /// <summary>The running silos in this process.</summary>
    public InProcessSiloHandle[] Silos => [.. AllSilos.OfType<InProcessSiloHandle>().Where(static silo => silo.IsActive)];

    protected abstract IEnumerable<SiloHandle> AllSilos { get; }

    protected abstract IClusterClient Client { get; }

    /// <summary>The services of the cluster's client; null if it has none.</summary>
    public IServiceProvider? FindClient()
    {
        try
        {
            return Client.ServiceProvider;
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Stops a silo without deactivating its grains, and removes it from the cluster's list.</summary>
    public abstract Task KillAsync(InProcessSiloHandle silo);

    /// <summary>Starts the silo with a number, and puts it at its place in the cluster's list.</summary>
    public abstract Task<InProcessSiloHandle> StartAsync(int number, CancellationToken cancellationToken);

    protected static void Insert<T>(List<T> silos, T silo)
        where T : SiloHandle
    {
        // The clusters lock their lists, too.
        lock (silos) silos.Insert(silos.FindLastIndex(other => other.InstanceNumber < silo.InstanceNumber) + 1, silo);
    }
}

/// <summary>An <see cref="InProcessTestCluster"/>.</summary>
internal sealed class InProcessAdapter(InProcessTestCluster cluster) : ClusterAdapter
{
    protected override IEnumerable<SiloHandle> AllSilos => cluster.Silos;

    protected override IClusterClient Client => cluster.Client;

    public override Task KillAsync(InProcessSiloHandle silo) => cluster.KillSiloAsync(silo);

    public override async Task<InProcessSiloHandle> StartAsync(int number, CancellationToken cancellationToken)
    {
        InProcessSiloHandle silo = await cluster.StartSiloAsync(number, cluster.Options, cancellationToken).ConfigureAwait(false);
        Insert((List<InProcessSiloHandle>)TestHostPrivates.Silos.Field.GetValue(cluster)!, silo);
        return silo;
    }
}

/// <summary>A <see cref="TestCluster"/>.</summary>
internal sealed class ClassicAdapter(TestCluster cluster) : ClusterAdapter
{
    protected override IEnumerable<SiloHandle> AllSilos => cluster.Silos;

    protected override IClusterClient Client => cluster.Client;

    public override Task KillAsync(InProcessSiloHandle silo) => cluster.KillSiloAsync(silo);

    public override async Task<InProcessSiloHandle> StartAsync(int number, CancellationToken cancellationToken)
    {
        // The client has a fixed list of gateways, so the silo returns to its ports, unless an added silo has taken them.
        bool arePortsTaken = Silos.Any(other => other.SiloAddress.Endpoint.Port == cluster.Options.BaseSiloPort + number);
        SiloHandle silo =
            await cluster.StartSiloAsync(number, cluster.Options, null, arePortsTaken, cancellationToken).ConfigureAwait(false);
        if (silo.Name == Silo.PrimarySiloName && cluster.Primary is null) TestHostPrivates.SetPrimary.Method.Invoke(cluster, [silo]);
        else Insert((List<SiloHandle>)TestHostPrivates.Secondaries.Field.GetValue(cluster)!, silo);
        return (InProcessSiloHandle)silo;
    }
}

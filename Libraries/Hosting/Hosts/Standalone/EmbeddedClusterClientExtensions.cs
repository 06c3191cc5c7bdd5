using System.ComponentModel;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Connects Orleans clients of the same process to an embedded cluster.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EmbeddedClusterClientExtensions
{
    /// <summary>Makes the client follow the cluster's silos when they start and stop.</summary>
    /// <param name="client">The client's builder.</param>
    /// <param name="cluster">The cluster.</param>
    /// <returns>The same builder.</returns>
    public static IClientBuilder UseEmbeddedCluster(this IClientBuilder client, EmbeddedCluster cluster)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(cluster);
        ConfiguredDirectory.SetOptions(client);
        ClusterCertificates? certificates = cluster.Configuration.OpenCertificates(TimeProvider.System);
        ClientSecurity security = new(certificates, certificates, Credentials: null);
        client.UseCluster(_ => new LearnedDirectory(ListGateways(cluster.MembershipTable), security), needsLogin: false);
        return client;
    }

    internal static TableGatewayList ListGateways(ProcessMembershipTable table) =>
        new(_ => Task.FromResult<IEnumerable<MembershipEntry>>(table.Snapshot()), GatewayAddresses.Staleness);
}

using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>The nodes of a cluster of processes: those of its file, and those that were added and removed since, if the cluster can be asked.</summary>
internal static class EffectiveConfiguration
{
    /// <summary>Reads the file and asks the cluster for changes.</summary>
    /// <param name="path">The file.</param>
    /// <param name="security">The secret and the certificate files of the command line.</param>
    /// <param name="timeout">The timeout if the cluster does not answer although some of its nodes are up.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="ClientException">The file is missing or invalid, or TLS fails with every node that runs.</exception>
    public static async Task<ClusterConfiguration> ReadAsync(
        string path, SecurityOptions security, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ClusterConfiguration file = security.ReadConfiguration(path);
        using NodeRegistry registry = new(file, timeout);
        try
        {
            return await registry.ReadAsync(cancellationToken);
        }
        catch (ClusterException)
        {
            await TlsDiagnosis.CheckAsync(file, cancellationToken);
            return file;
        }
    }
}

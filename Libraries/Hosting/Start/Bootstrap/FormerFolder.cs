using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// Finds data that a process wrote when its node had another name. The name may change when an application gets a list of hosts. Without this check, the node would begin with an
/// empty store:
/// <code>
/// without Nodes           the process is n1, with its data in quorleans/n1
/// Nodes = [new, old]      the process on "old" is n2, with nothing in quorleans/n2
/// </code>
/// </summary>
internal static class FormerFolder
{
    /// <summary>Searches for a former folder beside the folder of a node that has no data.</summary>
    /// <param name="self">The node.</param>
    /// <param name="clusterId">The id of the cluster to which its directory belongs, or null.</param>
    /// <param name="cluster">The configured nodes.</param>
    /// <param name="isHere">Returns whether a node is on this machine. The folder of such a node belongs to that node's process.</param>
    /// <returns>The path of a folder with the data of another cluster, or null. Renamed folders are ignored.</returns>
    public static string? Find(ConfiguredNode self, Guid? clusterId, ClusterConfiguration cluster, Func<ConfiguredNode, bool> isHere)
    {
        // If the directory does not have the node's name, its path was configured. The folders beside it may belong to other programs.
        if (Path.GetFileName(self.Data) != self.Name || Path.GetDirectoryName(self.Data) is not { Length: > 0 } parent) return null;
        try
        {
            return !Directory.Exists(parent) ? null : Directory.EnumerateDirectories(parent).FirstOrDefault(folder =>
                Path.GetFileName(folder) is { } name && name != self.Name && IdOf(folder, name) is { } id && id != clusterId && !cluster.Nodes.Any(node => node.Name == name && isHere(node)));
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // This user may have no permission to read the parent folder.
            return null;
        }
    }

    /// <summary>
    /// Searches for data in an application's <see cref="QuorleansOptions.DataDirectory"/>, which the application used before it had a
    /// <see cref="QuorleansOptions.ClusterFile"/> with another folder.
    /// </summary>
    /// <param name="folder">The full path of the application's data directory.</param>
    /// <param name="self">The node, with the folder that it will use.</param>
    /// <param name="clusterId">The id of the node's cluster, or null. A copy of the data may have been moved to that cluster, so its folders are ignored.</param>
    /// <param name="cluster">The configured nodes.</param>
    /// <returns>The path of a folder with the data of another cluster, or null.</returns>
    public static string? FindUnused(string folder, ConfiguredNode self, Guid? clusterId, ClusterConfiguration cluster)
    {
        string own = Path.Combine(folder, self.Name);
        if (own == self.Data) return null;
        return IdOf(own, self.Name) is { } id && id != clusterId ? own : Find(self with { Data = own }, clusterId, cluster, LocalMachine.Is);
    }

    /// <summary>Creates the exception for a node that would begin with an empty store although there is a former folder.</summary>
    /// <param name="node">The node.</param>
    /// <param name="folder">The path of the former folder on the node's machine.</param>
    /// <param name="hasCluster">Whether the node's cluster exists already. It cannot take over the data.</param>
    public static ClusterException Refuse(string node, string folder, bool hasCluster)
    {
        string former = folder[(folder.LastIndexOfAny(['/', '\\']) + 1)..];
        string found = $"Node '{node}' has no data, but '{folder}' on its machine has the data of another cluster. ";
        string keep = hasCluster
            ? "The node's own cluster exists already and cannot take over that data. "
            : $"If this application wrote it before it had a {nameof(QuorleansOptions.ClusterFile)}, stop every process that uses '{folder}', and move that folder to the node's data folder. If the node has lost its disk, do not move anything, but start the other nodes first. ";
        return new ClusterException(ClusterError.DataDirectory, former == node
            ? found + keep + $"To begin without that data, or if it belongs to another application, set {nameof(QuorleansOptions.DataDirectory)} to another folder."
            : found + $"The process that wrote it was node '{former}'. To keep that data, start the process as node '{former}' again: "
                + $"correct the position of its host in {nameof(QuorleansOptions.Nodes)}, or its name in the {nameof(QuorleansOptions.ClusterFile)}, or set {nameof(QuorleansOptions.Node)} or --node. To begin without that data, use another data folder. If no process uses '{folder}', you can rename it instead.");
    }

    // Without a description, the node's cluster was never created.
    private static Guid? IdOf(string folder, string name)
    {
        try
        {
            return ClusterFile.Exists(folder) && NodeDirectory.Peek(folder) is { } identity && identity.Node == name ? identity.ClusterId : null;
        }
        catch (NodeDirectoryException)
        {
            // The folder belongs to another user, or is not the directory of a node.
            return null;
        }
    }
}

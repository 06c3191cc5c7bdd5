using System.Text.Json;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// The description of a cluster, <c>cluster.json</c>: in the data directory of an embedded cluster, or in that of each node that is a process of its own. Written last when
/// a cluster is created, so that an interrupted creation leaves no cluster and is repeated.
/// </summary>
internal static class ClusterFile
{
    private const string FileName = "cluster.json";
    private static readonly JsonSerializerOptions Json = new(OwnJson.Web) { WriteIndented = true };

    // Files that a node's directory may contain before its log is first opened. An interrupted start leaves the temporary files.
    private static readonly string[] Newborn = [NodeIdentity.FileName, NodeIdentity.FileName + ".tmp", "node.lock", "node.pid", FileName + ".tmp"];

    /// <summary>Whether a directory contains a cluster's description.</summary>
    public static bool Exists(string directory) => File.Exists(Path.Combine(directory, FileName));

    /// <summary>Reads the description.</summary>
    /// <param name="directory">The cluster's data directory.</param>
    /// <returns>Null when there is no such directory, or no cluster in it.</returns>
    /// <exception cref="ClusterException">It is unreadable, damaged or of a newer format.</exception>
    public static ClusterDescription? Read(string directory)
    {
        string path = Path.Combine(directory, FileName);
        try
        {
            return File.Exists(path) ? Parse(path, File.ReadAllBytes(path)) : null;
        }
        catch (Exception cause) when (cause is UnauthorizedAccessException or IOException)
        {
            throw new ClusterException(ClusterError.DataDirectory, $"'{path}' cannot be read: {cause.Message}", cause);
        }
    }

    /// <summary>Creates the cluster: its id, and the nodes' directories with their random ids.</summary>
    /// <param name="directory">The cluster's data directory.</param>
    /// <param name="nodes">The nodes.</param>
    /// <exception cref="ClusterException">The directory cannot be written, or holds a node's data but no description.</exception>
    /// <exception cref="NodeDirectoryException">A node's directory cannot be used.</exception>
    public static ClusterDescription Create(string directory, IReadOnlyList<NodeOptions> nodes) =>
        CreateAt(KeyValue.ClusterFormats.Newest, directory, nodes);

    /// <summary>Creates a cluster that begins at a cluster version.</summary>
    internal static ClusterDescription CreateAt(int version, string directory, IReadOnlyList<NodeOptions> nodes)
    {
        try
        {
            PrivateFiles.CreateFolder(directory);
            RefuseOrphans(directory, nodes);
            return CreateOn(new LocalDisk(directory), version, nodes);
        }
        catch (DiskFullException cause)
        {
            throw new ClusterException(ClusterError.DataDirectory, $"The disk of the data directory '{directory}' is full. Make space, then start again.", cause);
        }
        catch (Exception cause) when (cause is UnauthorizedAccessException or IOException)
        {
            throw new ClusterException(ClusterError.DataDirectory,
                $"The data directory '{directory}' cannot be used ({cause.Message.TrimEnd('.')}). It must be a directory that this user may write.", cause);
        }
    }

    /// <summary>
    /// Adds the initial members of the group <c>members</c> to the description of an embedded cluster. The group has never run, so any
    /// disks may begin it. One atomic write decides; each node then creates its replica when it opens.
    /// </summary>
    /// <param name="directory">The cluster's data directory.</param>
    /// <param name="description">Its description, without members.</param>
    /// <param name="nodes">The nodes of the group. Their present disks count, which may have replaced those of the creation.</param>
    /// <exception cref="ClusterException">The directory cannot be written.</exception>
    /// <exception cref="NodeDirectoryException">A node's directory cannot be used, or another process runs the cluster.</exception>
    public static ClusterDescription AddMembers(string directory, ClusterDescription description, IEnumerable<ConfiguredNode> nodes)
    {
        List<NodeDirectory> locked = [];
        try
        {
            foreach (ConfiguredNode node in nodes) locked.Add(NodeDirectory.Open(node.Data, node.Name, description.ClusterId));
            // Another process may have added them since the caller has read the file.
            if (Read(directory) is { Members.Count: > 0 } current) return current;
            ClusterNode[] members = [.. locked.Select(static disk => new ClusterNode(disk.Identity.Node, disk.Identity.NodeId))];
            description = description with { Members = members };
            Write(directory, description);
            return description;
        }
        finally
        {
            foreach (NodeDirectory disk in locked) disk.Dispose();
        }
    }

    /// <summary>Writes the description that a node has received from another one, or created with others, durably and atomically.</summary>
    /// <param name="directory">The node's data directory.</param>
    /// <param name="description">The description.</param>
    /// <exception cref="ClusterException">The directory cannot be written.</exception>
    public static void Write(string directory, ClusterDescription description)
    {
        try
        {
            Write(new LocalDisk(directory), description);
        }
        catch (DiskException cause)
        {
            throw new ClusterException(ClusterError.DataDirectory, $"The data directory '{directory}' cannot be written: {cause.Message}", cause);
        }
    }

    /// <summary>Removes the identity from a directory whose node has never run, so that it can get another one.</summary>
    /// <param name="directory">The node's data directory.</param>
    /// <exception cref="ClusterException">The directory contains data.</exception>
    public static void ForgetNewborn(string directory)
    {
        if (FindData(directory) is { } data)
            throw new ClusterException(ClusterError.OtherCluster, $"The data directory '{directory}' contains data ('{data}') of another cluster. Use the directory of this cluster, or an empty one.");
        LocalDisk disk = new(directory);
        disk.Delete(NodeIdentity.FileName);
        disk.SyncDirectory();
    }

    /// <summary>A file of a directory that shows that a node has run in it, or null.</summary>
    /// <remarks>Hidden files do not count. Other programs create them, for example the console's command <c>doctor</c>, NFS or a desktop.</remarks>
    internal static string? FindData(string directory) =>
        !Directory.Exists(directory) ? null : Directory.EnumerateFiles(directory).Select(Path.GetFileName).FirstOrDefault(static name => !name!.StartsWith('.') && !Newborn.Contains(name));

    /// <summary>Whether a directory belongs to a node, or may: it cannot be read.</summary>
    internal static bool HasNode(string directory)
    {
        try
        {
            return File.Exists(Path.Combine(directory, NodeIdentity.FileName)) || FindData(directory) is not null;
        }
        catch (Exception cause) when (cause is UnauthorizedAccessException or IOException)
        {
            return true;
        }
    }

    private static ClusterDescription Parse(string path, byte[] bytes)
    {
        try
        {
            int format = Math.Max(KeyValue.ClusterFormats.First, FileFormat.OfJson(bytes));
            if (format > KeyValue.ClusterFormats.Newest)
                throw new ClusterException(ClusterError.DataDirectory, $"{FileFormat.Newer($"'{path}'", format, KeyValue.ClusterFormats.Newest)} Use the newer program that wrote it, or another data directory.");
            ClusterDescription description = (JsonSerializer.Deserialize<ClusterDescription>(bytes, Json) ?? throw new JsonException("it is null.")) with { FormatVersion = format };
            if (description.ClusterId == Guid.Empty || description.Nodes is not { Count: > 0 } || description.Members is null) throw new JsonException("a value is missing.");
            _ = KeyValue.ShardFunction.Parse(description.ShardFunction);
            return description.Limits.Problem() is { } problem ? throw new JsonException(problem) : description;
        }
        catch (Exception cause) when (cause is JsonException or FormatException or InvalidOperationException)
        {
            throw new ClusterException(ClusterError.DataDirectory, $"'{path}' is damaged: {cause.Message} Restore it from a copy; it contains the identities of the cluster's disks.", cause);
        }
    }

    // A new description beside old logs could name a disk that was replaced meanwhile: that member would have lost its votes.
    private static void RefuseOrphans(string directory, IReadOnlyList<NodeOptions> nodes)
    {
        foreach (NodeOptions node in nodes)
        {
            if (NodeDirectory.Peek(node.DataDirectory) is null) continue;
            if (FindData(node.DataDirectory) is { } data)
                throw new ClusterException(ClusterError.DataDirectory, $"'{Path.Combine(directory, FileName)}' is missing, but node '{node.Name}' has data ('{data}'). Restore the file from a copy; it contains the identities of the cluster's disks.");
        }
    }

    private static ClusterDescription CreateOn(LocalDisk disk, int version, IReadOnlyList<NodeOptions> nodes)
    {
        // An interrupted creation: its nodes have never run, but their directories already contain the cluster's id.
        Guid clusterId = nodes.Select(static node => NodeDirectory.Peek(node.DataDirectory)?.ClusterId).FirstOrDefault(static id => id is not null) ?? Guid.NewGuid();
        List<ClusterNode> created = [];
        foreach (NodeOptions node in nodes)
        {
            using NodeDirectory directory = NodeDirectory.Open(node.DataDirectory, node.Name, clusterId);
            created.Add(new ClusterNode(node.Name, directory.Identity.NodeId));
        }

        ClusterDescription description = new() { ClusterId = clusterId, Nodes = created, FormatVersion = version };
        Write(disk, description);
        return description;
    }

    private static void Write(LocalDisk disk, ClusterDescription description) => disk.Replace(FileName, JsonSerializer.SerializeToUtf8Bytes(description, Json));
}

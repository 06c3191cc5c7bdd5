using System.Text.Json;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Storage;

namespace Quorleans.Hosting;

/// <summary>
/// The node's last known list of added and removed nodes: <c>nodes.json</c> in its data directory. The group <c>members</c> stores the list. Its
/// nodes must find each other before it can answer, and some of them may have been added later, so each node keeps a copy.
/// </summary>
internal static class NodesFile
{
    /// <summary>The name of the file.</summary>
    public const string FileName = "nodes.json";

    private const int Format = 1;
    private static readonly JsonSerializerOptions Json = new(OwnJson.Web) { WriteIndented = true };

    /// <summary>Reads the file.</summary>
    /// <param name="directory">The node's data directory.</param>
    /// <exception cref="ClusterException">It is unreadable, damaged, or has a newer format.</exception>
    public static NodesAnswer Read(string directory)
    {
        string path = Path.Combine(directory, FileName);
        try
        {
            if (!File.Exists(path)) return NodesAnswer.None;
            byte[] bytes = File.ReadAllBytes(path);
            // A new format must not be written while a node with an older program may have to read the file.
            if (FileFormat.OfJson(bytes) is var format and > Format)
                throw new ClusterException(ClusterError.DataDirectory, $"{FileFormat.Newer($"'{path}'", format, Format)} Use the newer program that wrote it.");
            FileText text = JsonSerializer.Deserialize<FileText>(bytes, Json) ?? throw new JsonException("it is null.");
            return text is { FormatVersion: > 0, Nodes: { } nodes, Removed: { } removed } ? new NodesAnswer(text.Version, nodes, removed) : throw new JsonException("a value is missing.");
        }
        catch (Exception cause) when (cause is UnauthorizedAccessException or IOException or JsonException)
        {
            throw new ClusterException(ClusterError.DataDirectory, $"'{path}' cannot be used: {cause.Message} It is only a copy of the cluster's list. Delete it, and the node fetches the list again.", cause);
        }
    }

    /// <summary>Writes the file, durably and atomically.</summary>
    /// <param name="directory">The node's data directory.</param>
    /// <param name="nodes">The list.</param>
    /// <exception cref="DiskException">The directory cannot be written.</exception>
    public static void Write(string directory, NodesAnswer nodes) =>
        new LocalDisk(directory).Replace(FileName, JsonSerializer.SerializeToUtf8Bytes(new FileText(Format, nodes.Version, nodes.Nodes, nodes.Removed), Json));

    private sealed record FileText(int FormatVersion, long Version, IReadOnlyList<MemberNode>? Nodes, IReadOnlyList<string>? Removed);
}

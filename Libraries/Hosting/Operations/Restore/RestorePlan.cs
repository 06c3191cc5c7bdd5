using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using Quorleans.Grains.Raft;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Quorleans.KeyValue.Controller;

namespace Quorleans.Hosting;

/// <summary>All that the nodes of a restored cluster must agree on. With it, each machine writes its own share alone.</summary>
internal sealed record RestorePlan
{
    private const int Voters = 3;
    private static readonly JsonSerializerOptions Json = new(OwnJson.Web) { WriteIndented = true, RespectNullableAnnotations = true };

    /// <summary>The <see cref="IRestoreSource.Id"/>.</summary>
    public required string Source { get; init; }

    /// <summary>The time of the restore point; null for a backup.</summary>
    public long? TimeMs { get; init; }

    /// <summary>Whether the cluster may continue the archive.</summary>
    public bool Adopts { get; init; }

    /// <summary>The new cluster. Its founders are the nodes of the first group.</summary>
    public required ClusterDescription Cluster { get; init; }

    public required ClusterNode[] Nodes { get; init; }

    [JsonIgnore]
    public string[] Names => Array.ConvertAll(Nodes, static node => node.Name);

    public required RestoredGroup[] Groups { get; init; }

    /// <summary>The revision of each shard, from which the versions of later writes count.</summary>
    public required long[] Revisions { get; init; }

    /// <summary>Places the groups as the autopilot would, so that little has to move after the start.</summary>
    /// <param name="nodes">The nodes, each with its zone or an empty one.</param>
    public static async Task<RestorePlan> MakeAsync(
        IRestoreSource source, IReadOnlyList<(string Name, string Zone)> nodes, CancellationToken cancellationToken)
    {
        Placement placement = new(nodes.Select(static node => new NodeView(node.Name, NodeHealth.Working) { Zone = node.Zone }));
        Dictionary<string, int> load = nodes.ToDictionary(static node => node.Name, static _ => 0);
        int mostGroups = Math.Max(1, source.Shards.ShardCount / PlannerSettings.LeastShardsPerGroup);
        RestoredGroup[] groups = new RestoredGroup[nodes.Count > Voters ? Math.Min(nodes.Count, mostGroups) : 1];
        for (int i = 0; i < groups.Length; i++)
        {
            int gid = i == 0 ? 1 : PlannerSettings.FirstGid + i - 1;
            groups[i] = new RestoredGroup(gid, [.. placement.ChooseNodes(load, Math.Min(Voters, nodes.Count), static _ => true)]);
        }

        ClusterNode[] disks = [.. nodes.Select(static node => new ClusterNode(node.Name, Guid.NewGuid()))];
        ClusterNode[] founders = [.. groups[0].Nodes.Select(name => disks.Single(disk => disk.Name == name))];
        ClusterDescription cluster = new()
        {
            ClusterId = Guid.NewGuid(), Nodes = founders, Members = founders, ShardFunction = source.Shards.Name, Limits = source.Limits,
        };
        long[] revisions = await source.FindRevisionsAsync(cancellationToken);
        return new RestorePlan { Source = source.Id, Cluster = cluster, Nodes = disks, Groups = groups, Revisions = revisions };
    }

    /// <summary>Reads the result of <see cref="Encode"/>.</summary>
    /// <exception cref="JsonException">It is no plan, or was edited. Nodes with different plans would diverge.</exception>
    public static RestorePlan Decode(string text)
    {
        Sealed file = JsonSerializer.Deserialize<Sealed>(text, Json) ?? throw new JsonException("It is empty.");
        if (file.Plan?.Checksum() is not { } checksum || checksum != file.Checksum) throw new JsonException("Its checksum is wrong.");
        if (file.Plan.Cluster.FormatVersion != ClusterFormats.Newest) throw new JsonException("Another version has made it.");
        return file.Plan;
    }

    public string Encode() => JsonSerializer.Serialize(new Sealed(Checksum(), this), Json);

    public Guid DiskOf(string node) => Nodes.Single(one => one.Name == node).NodeId;

    /// <summary>The shard controller of the new cluster, whose map says which group has each shard.</summary>
    public ControllerStateMachine CreateController() => new(new ControllerOptions
    {
        ShardCount = Revisions.Length,
        Nodes = [.. Nodes.Select(static node => new ControllerNode(node.Name, node.NodeId))],
        Groups = [.. Groups.Select(static group => new JoiningGroup(group.Gid, [.. group.Nodes]))],
    });

    /// <summary>The part of all shards that a node stores.</summary>
    public double ShareOf(string node)
    {
        ShardMap map = CreateController().Map;
        return (double)map.Shards.Count(shard => map.Find(shard.Owner)!.Value.IsOn(node)) / map.Shards.Length;
    }

    private string Checksum() => Convert.ToHexString(SHA256.HashData(JsonSerializer.SerializeToUtf8Bytes(this, OwnJson.Web)), 0, 8);

    private sealed record Sealed(string? Checksum, RestorePlan? Plan);
}

/// <summary>A group of a restored cluster. The order of its nodes gives the members their ids.</summary>
internal sealed record RestoredGroup(int Gid, string[] Nodes);

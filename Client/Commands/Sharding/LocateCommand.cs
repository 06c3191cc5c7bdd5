using System.CommandLine;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Client.Commands;

/// <summary><c>locate KEY</c>: a key's shard, group and leader.</summary>
internal sealed class LocateCommand : ClusterCommand
{
    private readonly Argument<string> _key = KeyValueArguments.Key();

    public LocateCommand(ClientContext context)
        : base(context, "locate", "Show a key's shard, its group, and the group's leader.",
            "The key need not exist. Keys with the same {tag} are in one shard. During an election the leader is none, or null in JSON.",
            "locate greeting", "locate {u7}name --json") => Add(_key);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        byte[] key = ShellArguments.ToBytes(parsed.GetRequiredValue(_key));
        if (key.Length == 0) throw ClientException.Usage("the key is empty");
        Location location = await ShardingCommand.ExplainAsync(() => FindAsync(cluster, key, cancellationToken));
        if (Json(parsed)) WriteJson(key, location);
        else Write(location);
        return ExitCode.Ok;
    }

    private static async Task<Location> FindAsync(ICluster cluster, byte[] key, CancellationToken cancellationToken)
    {
        int shard = cluster.ShardFunction.Of(key).Value;
        ShardMap map = await cluster.Shards.GetMapAsync(cancellationToken);
        ShardPlace place = map.Shards[shard];
        GroupPlace owner = map.Find(place.Owner) ?? throw new ClientException($"no group owns the key's shard {shard}; see: join --help");
        string group = GroupNames.Of(owner.Gid);
        IReadOnlyList<ReplicaReport> replicas = await cluster.GetReplicasAsync(cancellationToken);
        ReplicaStatus? leader = ReplicaStatus.FindLeader(replicas.Where(one => one.Group == group).Select(static one => one.Status));
        string[] nodes = [.. owner.Nodes.Select(static node => node.Name)];
        return new Location(shard, group, nodes, leader?.Node, place.IsMoving ? GroupNames.Of(place.MoveTo) : null);
    }

    private void Write(Location location)
    {
        string group = $"group {location.Group} on {string.Join(',', location.Nodes)}";
        string move = location.MovingTo is null ? "" : $"  moving to {location.MovingTo}";
        Output.Out.WriteLine($"shard {location.Shard}  {group}  leader {location.Leader ?? "none"}{move}");
    }

    private void WriteJson(byte[] key, Location location) => Output.WriteJson(line =>
    {
        line.WriteBytes("key", key);
        line.WriteNumber("shard", location.Shard);
        line.WriteString("group", location.Group);
        line.WriteStartArray("nodes");
        foreach (string node in location.Nodes) line.WriteStringValue(node);
        line.WriteEndArray();
        line.WriteString("leader", location.Leader);
        line.WriteString("movingTo", location.MovingTo);
    });

    private sealed record Location(int Shard, string Group, string[] Nodes, string? Leader, string? MovingTo);
}

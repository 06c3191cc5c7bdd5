using Quorleans.KeyValue.Autopilot;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>The shards and disks of a <see cref="ModelCluster"/>. Copies take no time, and must never fill their target.</summary>
internal sealed class ModelData(ModelCluster cluster, long shardBytes)
{
    public const long GiB = 1 << 30;

    public ShardView[] Shards { get; } = [.. Enumerable.Range(0, 64).Select(number => new ShardView(number, 1, shardBytes))];

    /// <summary>The sizes of the disks that are not huge.</summary>
    public Dictionary<string, long> Disks { get; } = [];

    public long Bytes => Shards.Sum(static shard => shard.Bytes);

    public long CopiedBytes { get; set; }

    public IEnumerable<ShardView> ShardsOf(Func<GroupView, bool> selects)
    {
        int[] gids = [.. cluster.Groups.Values.Where(selects).Select(static group => group.Gid)];
        return Shards.Where(shard => gids.Contains(shard.Gid));
    }

    public long BytesOn(string node) => ShardsOf(group => group.IsOn(node)).Sum(static shard => shard.Bytes);

    public SpaceView SpaceOf(string node) => new(Disks.GetValueOrDefault(node, 100_000 * GiB) - BytesOn(node), GiB);

    /// <summary>The part of a disk that is used, without its reserve.</summary>
    public double FillOf(string node) => (double)BytesOn(node) / (BytesOn(node) + SpaceOf(node).FreeBytes - GiB);

    /// <summary>Follows a step that the cluster has taken.</summary>
    public void Take(Step step)
    {
        switch (step)
        {
            case ChangeMembers { Add: { } node, Group.HoldsData: true } change:
                CopiedBytes += ShardsOf(group => group.Name == change.Group.Name).Sum(static shard => shard.Bytes);
                RequireRoom([node.Name]);
                break;
            case MoveShard move:
                Move(move.Shard.Number, move.To.Gid);
                break;
            case CreateGroups:
                ShardsView view = new(Shards.Length, false, []) { All = Shards };
                int[] targets = view.SpreadOver(cluster.Groups.Values.Select(static group => group.Gid).Where(static gid => gid > 0));
                foreach ((int shard, int gid) in targets.Index().Where(one => Shards[one.Index].Gid != one.Item)) Move(shard, gid);
                break;
        }
    }

    private void Move(int shard, int gid)
    {
        string[] from = NodesOf(Shards[shard].Gid), to = NodesOf(gid);
        Shards[shard] = Shards[shard] with { Gid = gid };
        CopiedBytes += to.Length * Shards[shard].Bytes;
        RequireRoom(to.Except(from));
    }

    private string[] NodesOf(int gid) => [.. cluster.Groups[$"g{gid}"].Members.Select(static member => member.Node)];

    private void RequireRoom(IEnumerable<string> targets) =>
        Assert.All(targets, node => Assert.True(SpaceOf(node).FreeBytes >= GiB, $"{cluster.Taken[^1].Text} has filled {node}."));
}

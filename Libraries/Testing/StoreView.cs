using System.Globalization;
using System.Text;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Testing;

/// <summary>The groups and the shards at one moment, as the connected silos see them.</summary>
internal sealed class StoreView
{
    private readonly TestSilo[] _silos;
    private readonly TestGroup[] _groups;

    private StoreView(TestSilo[] silos, TestGroup[] groups)
    {
        _silos = silos;
        _groups = groups;
        Map = LeaderOf(GroupNames.Controller)?.Map;
    }

    /// <summary>The map of shards; null if the controller has no leader, or no map yet.</summary>
    public ShardMap? Map { get; }

    /// <summary>The groups. Those with data are missing without a <see cref="Map"/>.</summary>
    public string[] Groups =>
        [GroupNames.Members, GroupNames.Controller, .. Map?.Groups.Select(static group => GroupNames.Of(group.Gid)) ?? []];

    /// <summary>Reads the view.</summary>
    public static async Task<StoreView> ReadAsync(TestNodes cluster)
    {
        TestSilo[] silos = cluster.Connected;
        return new StoreView(silos, await ReadGroupsAsync(silos).ConfigureAwait(false));
    }

    /// <summary>Writes one line for each replica of some silos.</summary>
    public static async Task DescribeReplicasAsync(TestSilo[] silos, StringBuilder text)
    {
        foreach (TestGroup group in await ReadGroupsAsync(silos).ConfigureAwait(false))
        {
            string voters = string.Join(", ", group.Voters.Select(static voter => voter.Node).Order(StringComparer.Ordinal));
            text.AppendLine(CultureInfo.InvariantCulture, $"{group.Name}: voters {voters}");
            foreach (ReplicaStatus one in group.Replicas.Where(static replica => replica.MemberId > 0))
            {
                string role = one.IsRunning ? one.Role : $"{one.State} {one.Detail}".TrimEnd();
                text.AppendLine(
                    CultureInfo.InvariantCulture, $"  {one.Node}: {role}, term {one.Term}, applied {one.AppliedIndex} of {one.LastIndex}");
            }
        }
    }

    /// <summary>The silo that leads a group, and has a majority; null if there is none.</summary>
    public TestSilo? LeaderOf(string group) =>
        Find(group).Leader is { } leader ? Array.Find(_silos, silo => silo.Node.Name == leader.Node) : null;

    /// <summary>The group that owns a key; null if that is unknown.</summary>
    public string? GroupOf(byte[] key)
    {
        if (Map is not { } map) return null;
        ShardId shard = _silos[0].Host.RequireService().Shards.Of(key);
        return map.Shards[shard.Value] is { Owner: > 0 } place ? GroupNames.Of(place.Owner) : null;
    }

    /// <summary>The first reason why the store is not healthy; null if it is.</summary>
    public string? FindProblem()
    {
        if (Groups.Select(FindProblem).FirstOrDefault(static problem => problem is not null) is { } first) return first;
        if (Map is not { Groups.Length: > 0 } map) return "The controller has no map of the shards yet.";
        return map.Shards.Any(static shard => shard.IsMoving || shard.Owner != shard.Target) ? "Shards are moving." : null;
    }

    /// <summary>The reason why a group has no <see cref="LeaderOf">leader</see>.</summary>
    public string ExplainNoLeader(string group) => Find(group).HasMajority
        ? $"The group {group} has not elected a leader."
        : $"The group {group} has no majority. Restart its voters, or heal the network.";

    private static Task<TestGroup[]> ReadGroupsAsync(TestSilo[] silos) =>
        Task.WhenAll(TestGroup.NamesOn(silos).Select(name => TestGroup.ReadAsync(name, silos)));

    private TestGroup Find(string name) => Array.Find(_groups, group => group.Name == name) ?? new TestGroup(name, []);

    private string? FindProblem(string name)
    {
        TestGroup group = Find(name);
        if (group.Leader is not { } leader) return ExplainNoLeader(name);
        if (leader.IsChanging) return $"The members of the group {name} are changing.";
        foreach (MemberStatus member in leader.Members.Where(member => _silos.Any(silo => silo.Node.Name == member.Node)))
        {
            if (group.ReplicaOf(member) is not { } replica)
                return $"The autopilot has not yet replaced the lost disk of {member.Node} in the group {name}.";
            bool hasCaughtUp = replica.IsRunning && group.IsCurrent(member) && member.IsCaughtUp;
            if (!hasCaughtUp) return $"{member.Node} has not caught up in the group {name}.";
        }

        return null;
    }
}

using System.Globalization;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Describes a node's replicas for the CLI, the dashboard and other nodes.</summary>
/// <param name="replicas">The node's replicas.</param>
/// <param name="machines">Their state machines.</param>
/// <param name="supportedVersion">The highest cluster version that the node accepts.</param>
internal sealed class ReplicaReports(LocalReplicas replicas, StateMachines machines, int supportedVersion)
{
    /// <summary>Describes a shard, without its digest.</summary>
    public static ShardReport Describe(ShardStatus shard) =>
        new() { Shard = shard.Shard.Value, Phase = shard.Phase.ToString(), Epoch = shard.Epoch, Keys = shard.Keys, Bytes = shard.Bytes };

    /// <summary>Describes lost keys.</summary>
    public static LostKeys[] Describe(LostRange[] lost) => Array.ConvertAll(lost, static one => new LostKeys(one.Shard, one.From, one.To));

    /// <summary>The state of a local replica.</summary>
    /// <param name="group">The group's name.</param>
    public async Task<ReplicaStatus> DescribeAsync(string group)
    {
        if (replicas.Raft is not { } raft || await raft.GetStateAsync(group).ConfigureAwait(false) is not { } state)
        {
            return new ReplicaStatus
            {
                Group = group, Node = replicas.Node, NodeId = replicas.DiskId, SpokenVersion = supportedVersion,
                State = replicas.ConditionWithoutReplica.ToString(), Detail = replicas.ExplainMissing(group),
            };
        }

        return new ReplicaStatus
        {
            Group = group,
            Incarnation = state.Group.Incarnation,
            Node = replicas.Node,
            MemberId = state.Self.Value,
            State = ConditionOf(state).ToString(),
            Detail = state.Failure ?? state.Damage,
            Lost = state.Lost.Length == 0 ? null : Describe(state.Lost),
            DiskDelayMs = state.DiskDelayMs,
            DiskHangs = state.DiskHangs,
            Role = state.Membership.IsVoter(state.Self) ? state.Role.ToString() : ReplicaStatus.Learner,
            Term = state.Term.Value,
            Leader = state.Leader,
            FirstIndex = state.First.Value,
            LastIndex = state.Last.Value,
            DurableIndex = state.Durable.Value,
            CommitIndex = state.Commit.Value,
            AppliedIndex = state.Applied.Value,
            SnapshotIndex = state.Snapshot.Value,
            LogBytes = state.LogBytes,
            ShardDiskBytes = machines.FindStore(group) is { } store ? ShardMeter.EstimateDiskBytes(store, state) : null,
            Keys = machines.FindStore(group)?.Statistics.Keys ?? 0,
            Voters = [.. state.Membership.Voters.Select(static voter => voter.Node)],
            NodeId = replicas.DiskId,
            ConfigurationIndex = state.Membership.Index.Value,
            IsChanging = state.Membership.IsJoint || state.Membership.Index > state.Commit,
            Members = DescribeMembers(state),
            ClusterVersion = machines.VersionOf(group),
            SpokenVersion = supportedVersion,
        };
    }

    /// <summary>The shards of a local replica; empty if it has no store or does not serve.</summary>
    /// <param name="group">The group's name.</param>
    public async Task<ShardReport[]> DescribeShardsAsync(string group)
    {
        if (replicas.Raft is not { } raft || machines.FindStore(group) is null) return [];
        try
        {
            ShardStatus[] shards = await raft.LookAsync(group, static (machine, _, _) => ((KeyValueStateMachine)machine).DescribeShards())
                .ConfigureAwait(false);
            return Array.ConvertAll(
                shards, static shard => Describe(shard) with { Digest = shard.Seal.ToString("x32", CultureInfo.InvariantCulture) });
        }
        catch (RaftRefusedException)
        {
            return [];
        }
    }

    /// <summary>Asks the local replicas of some groups for <see cref="KeyValueStateMachine.TimeToLiveOf"/> each key.</summary>
    public async Task<long?[]> ReadTimesToLiveAsync(string[] groups, byte[][] keys, long[] versions)
    {
        long?[] found = new long?[keys.Length];
        foreach (string group in groups)
        {
            if (replicas.Raft is not { } raft || machines.FindStore(group) is null) continue;
            await ((Task)raft.LookAsync(group, (machine, _, _) =>
            {
                for (int i = 0; i < keys.Length; i++) found[i] ??= ((KeyValueStateMachine)machine).TimeToLiveOf(keys[i], versions[i]);
                return true;
            })).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return found;
    }

    private static ReplicaCondition ConditionOf(ReplicaState state) => state switch
    {
        { Failure: not null } => ReplicaCondition.Failed,
        { DiskFull: true } => ReplicaCondition.DiskFull,
        { IsMember: true } => ReplicaCondition.Running,
        _ => ReplicaCondition.NotMember,
    };

    private static MemberStatus[] DescribeMembers(ReplicaState state)
    {
        if (state.Members.Count == 0)
            return [.. state.Membership.All().Select(member => Describe(member, KindOf(state.Membership, member.Id)))];
        return
        [
            .. state.Members.Select(static seen => Describe(seen.Member, seen.Kind) with
            {
                IsActive = seen.IsActive, MatchIndex = seen.Match.Value, IsCaughtUp = seen.IsCaughtUp, SnapshotBytes = seen.SnapshotOffset,
            }),
        ];
    }

    private static MemberStatus Describe(Member member, MemberKind kind) =>
        new() { Id = member.Id.Value, Node = member.Node, NodeId = member.NodeId, Kind = kind.ToString() };

    private static MemberKind KindOf(Membership membership, MemberId id)
    {
        if (!membership.IsVoter(id)) return MemberKind.Learner;
        return membership.Voters.Any(voter => voter.Id == id) ? MemberKind.Voter : MemberKind.Leaving;
    }
}

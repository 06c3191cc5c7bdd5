using System.Diagnostics;
using Quorleans.Raft;

namespace Quorleans.Grains.Raft;

/// <summary>Transfers the leadership of groups from this node to others (dissertation §3.10).</summary>
/// <param name="replicas">The node's replicas.</param>
internal sealed class LeadershipTransfers(LocalReplicas replicas)
{
    // Limits the duration of a graceful stop. A node usually takes over a leadership within milliseconds.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Transfers a group's leadership to another node, and waits until that node leads.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="target">The next leader's node.</param>
    /// <returns>Null if the target leads; otherwise the error message.</returns>
    public async Task<string?> TransferAsync(string group, string target)
    {
        if (replicas.Raft is not { } raft) return replicas.Problem;
        switch (await raft.TransferLeadershipAsync(group, target).ConfigureAwait(false))
        {
            case TransferStatus.AlreadyLeader: return null;
            case TransferStatus.NotVoter: return $"{target} has no vote in {group}.";
            case TransferStatus.NotLeader: return $"{replicas.Node} is not the leader of {group}; ask the leader's node.";
            case TransferStatus.Started:
            default: break;
        }

        using PeriodicTimer poll = new(TimeSpan.FromMilliseconds(10));
        for (int i = 0; i < 300 && await poll.WaitForNextTickAsync().ConfigureAwait(false); i++)
            if ((await raft.GetStateAsync(group).ConfigureAwait(false))?.Leader == target) return null;
        // The CLI recognizes "did not take over", and asks again.
        return $"{target} did not take over within 3 s; it may be down or far behind.";
    }

    /// <summary>
    /// Transfers all leaderships of this node before a graceful stop, within about ten seconds. Without a connection to other nodes it
    /// keeps them.
    /// </summary>
    /// <param name="isUp">Returns whether a node can be reached. Other nodes are skipped.</param>
    public async Task TransferAllAsync(Func<string, bool> isUp)
    {
        ArgumentNullException.ThrowIfNull(isUp);
        if (replicas.Raft is not { } raft) return;
        long start = Stopwatch.GetTimestamp();
        foreach (GroupId group in raft.Groups)
        {
            if (await raft.GetStateAsync(group.Name).ConfigureAwait(false) is not { IsLeader: true } state) continue;
            foreach (Member member in state.Membership.Voters)
            {
                if (member.Node == replicas.Node || !isUp(member.Node) || Stopwatch.GetElapsedTime(start) >= StopTimeout) continue;
                if (await TransferAsync(group.Name, member.Node).ConfigureAwait(false) is null) break;
            }
        }
    }
}

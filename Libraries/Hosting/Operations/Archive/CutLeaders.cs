using System.Collections.Concurrent;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Finds the leaders for the archive's cuts. Calls for different groups may run together.</summary>
/// <remarks>A cut needs all groups at once. With many, it would rarely succeed if one wrong guess or slow answer ended it.</remarks>
internal sealed class CutLeaders(TimeProvider time)
{
    private const double LeastSeconds = 1, MostSeconds = 8;
    private readonly ConcurrentDictionary<int, string> _leaders = new();
    private readonly ConcurrentDictionary<int, TimeSpan> _lastWaits = new();

    public string Of(GroupPlace group) => _leaders.GetOrAdd(group.Gid, group.Nodes[0].Name);

    public void Set(GroupPlace group, string leader) => _leaders[group.Gid] = leader;

    /// <summary>The timeout of a call: short for a group that has answered quickly, so that a dead leader delays little.</summary>
    public TimeSpan TimeoutOf(GroupPlace group) =>
        TimeSpan.FromSeconds(Math.Clamp(3 * _lastWaits.GetValueOrDefault(group.Gid).TotalSeconds, LeastSeconds, MostSeconds));

    /// <summary>Asks the last leader, then the group's other nodes. Returns the first answer, or null.</summary>
    public async Task<T?> AskAsync<T>(GroupPlace group, Func<string, TimeSpan, Task<T?>> ask)
        where T : class
    {
        long began = time.GetTimestamp();
        T? answer = null;
        foreach (string node in group.Nodes.Select(static one => one.Name).Prepend(Of(group)).Distinct())
        {
            answer = await ask(node, TimeoutOf(group));
            if (answer is null) continue;
            Set(group, node);
            break;
        }

        _lastWaits[group.Gid] = time.GetElapsedTime(began);
        return answer;
    }

    /// <summary>Returns the ticket of a new hold, or 0. A follower may have answered the last read; it then names the leader.</summary>
    public async Task<long> HoldAsync(GroupPlace group, Func<string, Task<HoldReply?>> hold)
    {
        string asked = Of(group);
        HoldReply? reply = await hold(asked);
        if (reply is not { Ticket: 0, Leader: { } leader } || leader == asked) return reply?.Ticket ?? 0;
        Set(group, leader);
        return (await hold(leader))?.Ticket ?? 0;
    }
}

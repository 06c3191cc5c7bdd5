using System.Collections.Concurrent;
using Quorleans.Archive;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The route of a call to a group's leader.</summary>
/// <param name="Node">The node that is called.</param>
/// <param name="Leader">The leader, to which that node passes the call on; null if the node is the leader itself.</param>
internal readonly record struct CutRoute(string Node, string? Leader = null);

/// <summary>Finds the leaders for the archive's cuts. Calls for different groups may run together.</summary>
/// <remarks>A cut needs all groups at once. With many, it would rarely succeed if one wrong guess or slow answer ended it.</remarks>
/// <param name="self">The own node.</param>
/// <param name="time">The clock.</param>
internal sealed class CutLeaders(string self, TimeProvider time)
{
    /// <summary>The longest time for a read. A saturated node needs seconds.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    private static readonly TimeSpan BeforeNextNode = TimeSpan.FromSeconds(1);
    private readonly ConcurrentDictionary<int, CutRoute> _routes = new();

    /// <summary>For each group: a leader that has not answered the last direct request for a hold.</summary>
    private readonly ConcurrentDictionary<int, string> _unreachable = new();

    /// <summary>The route of the last read or hold.</summary>
    public CutRoute Of(GroupPlace group) => _routes.GetOrAdd(group.Gid, new CutRoute(group.Nodes[0].Name));

    public void Set(GroupPlace group, string leader) => _routes[group.Gid] = new(leader);

    /// <summary>Asks the last leader, then the group's other nodes. Returns the first answer, or null.</summary>
    /// <remarks>
    /// A silent node may be slow or dead. So its call stays open while the others are asked, again and again, for they may elect a leader.
    /// </remarks>
    public async Task<T?> AskAsync<T>(GroupPlace group, Func<string, Task<T?>> ask)
        where T : class
    {
        string[] nodes = [.. group.Nodes.Select(static one => one.Name).Prepend(Of(group).Node).Distinct()];
        (long began, Dictionary<string, Task<T?>> open) = (time.GetTimestamp(), []);
        for (int turn = 0; turn < nodes.Length || (open.Count > 0 && time.GetElapsedTime(began) < Timeout); turn++)
        {
            string node = nodes[turn % nodes.Length];
            if (!open.ContainsKey(node)) open[node] = ask(node);
            // A refusal ends the wait only in the first pass, so that the repetitions have pauses.
            do
            {
                Task any = Task.WhenAny(open.Values);
                await any.WaitAsync(BeforeNextNode, time).IgnoreError();
                if (!any.IsCompleted) break;
                (string answered, Task<T?> call) = open.First(static pair => pair.Value.IsCompleted);
                open.Remove(answered);
                if (await call is not { } answer) continue;
                Set(group, answered);
                return answer;
            }
            while (open.Count > 0 && (turn >= nodes.Length || open.ContainsKey(node)));
        }

        return null;
    }

    /// <summary>Returns the ticket of a new hold, or 0. A follower may have answered the last read; it then names the leader.</summary>
    public async Task<long> HoldAsync(GroupPlace group, Func<CutRoute, Task<HoldReply?>> hold)
    {
        string asked = Of(group).Node;
        HoldReply? reply = await hold(new(asked));
        if (reply is not { Ticket: 0, Leader: { } leader } || leader == asked) return reply?.Ticket ?? 0;

        // A partition may separate this node from a leader that the follower still reaches. Attempts take both routes in turn.
        bool isRelayed = asked != self && _unreachable.GetValueOrDefault(group.Gid) == leader;
        CutRoute route = isRelayed ? new(asked, leader) : new(leader);
        reply = await hold(route);
        if (reply is not null) _routes[group.Gid] = route;
        else if (isRelayed) _unreachable.TryRemove(group.Gid, out _);
        else _unreachable[group.Gid] = leader;
        return reply?.Ticket ?? 0;
    }
}

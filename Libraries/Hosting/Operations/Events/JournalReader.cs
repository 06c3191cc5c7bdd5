using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Collects the records of all nodes that answer, and merges them. It needs no leader.</summary>
/// <param name="overview">Names the nodes, and tells which of them keep records.</param>
/// <param name="host">The services of a silo or a client, or null. A silo's own node answers even before the silo has joined.</param>
/// <param name="timeout">The time for each answer.</param>
internal sealed class JournalReader(ClusterOverview overview, IServiceProvider? host, TimeSpan timeout)
{
    /// <summary>Returns the newest events from a time on; all of them if the limit is 0.</summary>
    public async Task<EventList> ReadEventsAsync(long sinceMs, int limit)
    {
        Dictionary<string, ClusterEvent[]> lists =
            await AskAllAsync(static own => own.ReadEvents(), static other => other.ReadEvents()).ConfigureAwait(false);
        ListedEvent[] all = [.. EventMerger.Merge(lists).Where(change => change.TimeMs >= sinceMs)];
        ListedEvent[] newest = limit == 0 ? all : [.. all.TakeLast(limit)];
        return new EventList(overview.ClockMs, newest, all.Length - newest.Length, FindMissing(lists.Keys));
    }

    /// <summary>Returns the history of the cluster, or of one node.</summary>
    public async Task<ClusterHistory> ReadHistoryAsync(int minutes, string? node)
    {
        long[] steps = HistoryMerger.StepsOf(overview.ClockMs, Math.Clamp(minutes, 1, ClusterHistory.MostMinutes));
        long sinceMs = steps[0];
        Dictionary<string, NodeSample[]> samples =
            await AskAllAsync(own => own.ReadSamples(sinceMs), other => other.ReadSamples(sinceMs)).ConfigureAwait(false);
        string[] answered = [.. samples.Keys];
        Dictionary<string, NodeSample[]> copies =
            await AskAllAsync(own => own.ReadCopies(sinceMs, answered), other => other.ReadCopies(sinceMs, answered)).ConfigureAwait(false);
        IEnumerable<NodeSample> all = samples.Values.Concat(copies.Values).SelectMany(static list => list);
        string[] missing = FindMissing(answered);
        ClusterHistory history = node is null
            ? HistoryMerger.OfCluster(all, steps, knowsGaps: answered.Length > missing.Length)
            : HistoryMerger.OfNode(all.Where(sample => sample.Node == node), steps, knowsGaps: answered.Contains(node));
        return history with { ClockMs = overview.ClockMs, Missing = missing };
    }

    private string[] FindMissing(IEnumerable<string> answered) => [.. overview.Nodes.Select(static node => node.Name).Except(answered)];

    private async Task<Dictionary<string, T[]>> AskAllAsync<T>(Func<NodeJournal, T[]> own, Func<IJournalGrain, Task<T[]>> other)
    {
        T[]?[] answers = await Task.WhenAll(overview.Nodes.Select(node => TryAskAsync(node, own, other))).ConfigureAwait(false);
        return overview.Nodes.Zip(answers).Where(static pair => pair.Second is not null)
            .ToDictionary(static pair => pair.First.Name, static pair => pair.Second!);
    }

    private async Task<T[]?> TryAskAsync<T>(NodeOverview node, Func<NodeJournal, T[]> own, Func<IJournalGrain, Task<T[]>> other)
    {
        if (host is null) return null;
        try
        {
            if (host.GetService<NodeHost>()?.Recorder?.Journal is { } journal && journal.Node == node.Name) return own(journal);
            // A node of an earlier program would log an error for each call that it does not know.
            if (node.Details?.Recent is null) return null;
            HedgedCalls calls = new(host.GetRequiredService<IGrainFactory>(), host.GetService<INodeGateways>());
            return await calls.CallAsync(
                node.Name, route => other(route.GetGrain<IJournalGrain>(node.Name)), HedgedCalls.QuestionSilence, timeout,
                CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}

using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Asks the nodes how long keys have left. No read returns that, and a snapshot of the store would hold up its writes.</summary>
internal static class KeyLifetimes
{
    public const int MostKeys = 100;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the time that each key has left: null if it does not expire, or if no node could tell.</summary>
    /// <param name="host">The services of a silo or a client.</param>
    /// <param name="items">The keys, with the versions that were read.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<TimeSpan?[]> ReadAsync(
        IServiceProvider host, IReadOnlyList<ScanItem> items, CancellationToken cancellationToken)
    {
        IServiceProvider client = host.GetService<ClerkConnection>()?.Services ?? host;
        long?[] found = new long?[items.Count];
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        if (items.Count > 0 && client.GetService<IShardController>() is { } controller)
            await FindAsync(client, controller, items, found, limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await limit.CancelAsync().ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return Array.ConvertAll(found, static left => left > 0 ? TimeSpan.FromMilliseconds(left.Value) : (TimeSpan?)null);
    }

    /// <summary>A time to live for people, such as <c>2 h 5 min</c>.</summary>
    public static string Format(TimeSpan left) => FormattableString.Invariant(left switch
    {
        { Days: > 0 } => $"{left.Days} d {left.Hours} h",
        { Hours: > 0 } => $"{left.Hours} h {left.Minutes} min",
        { Minutes: > 0 } => $"{left.Minutes} min {left.Seconds} s",
        _ => (FormattableString)$"{Math.Max(1, left.Seconds)} s",
    });

    // Any replica that has the version can answer, so a silent node delays nothing.
    private static async Task FindAsync(
        IServiceProvider client, IShardController controller, IReadOnlyList<ScanItem> items, long?[] found, CancellationToken stop)
    {
        HedgedCalls calls = new(client.GetRequiredService<IGrainFactory>(), client.GetService<INodeGateways>());
        ShardMap map = await controller.GetMapAsync(stop).WaitAsync(stop).ConfigureAwait(false);
        byte[][] keys = [.. items.Select(static item => item.Key.ToArray())];
        long[] versions = [.. items.Select(static item => item.Version)];
        IEnumerable<Task<OperatorReply>> replies =
            from owner in map.Groups
            from node in owner.Nodes
            group GroupNames.Of(owner.Gid) by node.Name into groups
            select calls.CallAsync(
                groups.Key, route => route.GetGrain<IOperatorGrain>(groups.Key).ReadTimesToLive([.. groups], keys, versions),
                HedgedCalls.QuestionSilence, Timeout, stop);
        await foreach (Task<OperatorReply> reply in Task.WhenEach(replies).ConfigureAwait(false))
        {
            // A node of an earlier version refuses the call.
            if (reply.Exception is not null || await reply.ConfigureAwait(false) is not { Error: null } answer) continue;
            foreach ((int i, long? left) in JsonSerializer.Deserialize<long?[]>(answer.Json, OwnJson.Web)!.Index()) found[i] ??= left;
            if (Array.TrueForAll(found, static left => left is not null)) return;
        }
    }
}

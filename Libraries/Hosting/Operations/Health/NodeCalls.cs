using Microsoft.Extensions.DependencyInjection;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The questions that the surveys of a silo send. Each one has a timeout.</summary>
internal static class NodeCalls
{
    /// <summary>The default time for an answer.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Runs a <see cref="ClusterSurvey"/> of the expected nodes, and of all others whose silos are active.</summary>
    /// <param name="silo">The silo's services.</param>
    /// <param name="self">Its node, or null.</param>
    /// <param name="expected">The nodes that must run.</param>
    /// <param name="time">The clock.</param>
    /// <param name="timeout">The time for each answer; null for the default.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static Task<ClusterReports> SurveyAsync(
        IServiceProvider silo, string? self, IReadOnlyList<NodeOverview> expected, TimeProvider time, TimeSpan? timeout,
        CancellationToken cancellationToken)
    {
        IEnumerable<NodeOverview> unlisted = silo.GetRequiredService<SiloLocator>().Nodes
            .Except(expected.Select(static node => node.Name)).Select(static node => new NodeOverview(node, "", null, null, null));
        ClusterSurvey survey = new(
            node => Reach<INodeGrain>(silo, node, node).GetDetails().WaitAsync(timeout ?? Timeout, CancellationToken.None),
            (group, node) => AskReplicaAsync(silo, group, node, cancellationToken, timeout), time);
        return survey.CollectAsync(self, [.. expected, .. unlisted], [], TryAskControllerAsync());

        async Task<ControllerReport> TryAskControllerAsync()
        {
            try
            {
                NodeService? node = silo.GetRequiredService<NodeHost>().Service;
                return await AskControllerAsync(silo, node, null, cancellationToken, timeout).ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                // The silo has stopped meanwhile.
                return default;
            }
        }
    }

    /// <summary>Asks a node about its replica of a group.</summary>
    public static Task<ReplicaStatus> AskReplicaAsync(
        IServiceProvider silo, string group, string node, CancellationToken cancellationToken, TimeSpan? timeout = null) =>
        Reach<IRaftReplicaGrain>(silo, node, $"{group}/{node}").GetState().WaitAsync(timeout ?? Timeout, cancellationToken);

    /// <summary>Asks the shard controller for its map. Without an answer, the last known map still names the groups.</summary>
    /// <param name="silo">The silo's services.</param>
    /// <param name="node">The silo's node, or null.</param>
    /// <param name="asked">Receives each node that is asked with its last error, or with null after its answer.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="timeout">The time for the answer.</param>
    public static async Task<ControllerReport> AskControllerAsync(
        IServiceProvider silo, NodeService? node, Action<string, string?>? asked, CancellationToken cancellationToken,
        TimeSpan? timeout = null)
    {
        // The controller omits the map from its answer if the caller already has it.
        ShardMap? known = node is null ? null : silo.GetRequiredService<ShardingService>().Map;
        try
        {
            // The query continues after the timeout. It then gets past a silent node, and the next query begins at the leader.
            Task<(ShardMap Map, long TimeMs)?> query =
                silo.GetRequiredService<ControllerLink>().GetMapAsync(known, asked, cancellationToken);
            if (await query.WaitAsync(timeout ?? Timeout, cancellationToken).ConfigureAwait(false) is { } answer)
                return new ControllerReport(answer.Map, true);
        }
        catch (TimeoutException)
        {
            // The report says so.
        }

        return new ControllerReport(known ?? node?.LocalMap, false);
    }

    /// <summary>Returns a grain of a node. A call to a node that is not up would make Orleans log an error.</summary>
    /// <exception cref="NodeUnavailableException">The node is not up.</exception>
    public static T Reach<T>(IServiceProvider silo, string node, string key)
        where T : IGrainWithStringKey =>
        silo.GetRequiredService<SiloLocator>().TryFind(node, out _)
            ? silo.GetRequiredService<IGrainFactory>().GetGrain<T>(key)
            : throw NodeUnavailableException.NodeIsNotUp(node, key);
}

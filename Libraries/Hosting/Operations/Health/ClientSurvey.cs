using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Runs a <see cref="ClusterSurvey"/> through the gateways of an Orleans client: the CLI's, or an application's.</summary>
internal static class ClientSurvey
{
    /// <summary>Collects the reports of all nodes.</summary>
    /// <param name="client">The services of a client that has started.</param>
    /// <param name="timeout">The time for each answer.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<ClusterReports> CollectAsync(IServiceProvider client, TimeSpan timeout, CancellationToken cancellationToken)
    {
        (IGrainFactory grains, INodeGateways? gateways) = (client.GetRequiredService<IGrainFactory>(), client.GetService<INodeGateways>());
        HedgedCalls calls = new(grains, gateways);
        IShardController? shared = client.GetService<IShardController>();
        using ShardController? own = shared is null ? new(grains, gateways, TimeProvider.System) : null;
        Task<ControllerReport> controller = AskControllerAsync(shared ?? own!, timeout, cancellationToken);
        IEnumerable<string> expected = await FindNodesAsync(client, calls, timeout, cancellationToken).ConfigureAwait(false);
        ClusterSurvey survey = new(
            node => CallAsync(node, route => route.GetGrain<INodeGrain>(node).GetDetails()),
            (group, node) => CallAsync(node, route => route.GetGrain<IRaftReplicaGrain>($"{group}/{node}").GetState()),
            TimeProvider.System);
        ClusterReports reports = await survey.CollectAsync(
            self: null, [.. expected.Select(static node => new NodeOverview(node, "", null, null, null))],
            client.GetRequiredService<IOptions<ClerkOptions>>().Value.Nodes, controller).ConfigureAwait(false);
        // The survey takes a cancelled call for a node that does not answer.
        cancellationToken.ThrowIfCancellationRequested();
        return reports;

        Task<T> CallAsync<T>(string node, Func<IGrainFactory, Task<T>> call) =>
            calls.CallAsync(node, call, HedgedCalls.QuestionSilence, timeout, cancellationToken);
    }

    // Only these lists name a node that is down and has no replica.
    private static async Task<IEnumerable<string>> FindNodesAsync(
        IServiceProvider client, HedgedCalls calls, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (client.GetService<ClusterDirectory>() is not LearnedDirectory learned)
        {
            // An application's list may have only one address, and the name of that node is a guess.
            return client.GetService<SiloPlan>() is null && client.GetService<ClusterConfiguration>() is { } file
                ? file.Nodes.Select(static node => node.Name)
                : [];
        }

        Task refresh = learned.RefreshAsync(calls, cancellationToken).WaitAsync(timeout, cancellationToken);
        await refresh.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return learned.Layout?.Nodes.Select(static node => node.Name) ?? [];
    }

    private static async Task<ControllerReport> AskControllerAsync(
        IShardController controller, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return new(
                await controller.GetMapAsync(cancellationToken).WaitAsync(timeout, cancellationToken).ConfigureAwait(false),
                Answers: true);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return default;
        }
    }
}

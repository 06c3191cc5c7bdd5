using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Creates the <see cref="ClusterObserver"/> of an application's host: a silo with a node or without one, or a client.</summary>
internal static class ApplicationObserver
{
    /// <summary>Creates the observer. It resolves no service before its first overview.</summary>
    /// <param name="host">The host's root services.</param>
    public static ClusterObserver Of(IServiceProvider host) => new(_ => LookAsync(host), host.GetService<IClerk>, TimeProvider.System)
    {
        Host = () => host.GetService<ClerkConnection>() is { } store ? store.Services : host,
    };

    /// <summary>Refuses a host that has no store.</summary>
    /// <param name="host">The host's services.</param>
    /// <param name="caller">The method that needs the store.</param>
    /// <exception cref="InvalidOperationException">It has none.</exception>
    public static void RequireStore(IServiceProvider host, string caller)
    {
        if (host.GetService<IServiceProviderIsService>()?.IsService(typeof(IClerk)) == false)
            throw new InvalidOperationException($"{caller} needs a store. Call UseQuorleans, UseQuorleansClustering or AddQuorleansClerk.");
    }

    /// <summary>Whether the host runs jobs. A list of jobs would start their coordinator in an application that runs none.</summary>
    public static bool HasJobs(IServiceProvider host) => host.GetService<SiloPlan>() is { MapReduce: not null, Connection: null };

    /// <summary>Assesses the cluster now, without its jobs.</summary>
    public static async Task<ClusterOverview> AssessAsync(IServiceProvider host)
    {
        if (host.GetService<ClerkConnection>() is { } store)
        {
            store.Open();
            return store.Services is { } client ? await AssessAsClientAsync(client).ConfigureAwait(false) : Unconnected();
        }

        if (host.GetService<NodeHost>() is not { } own) return await AssessAsClientAsync(host).ConfigureAwait(false);
        string self = own.Self?.Name ?? "";
        NodeState state = host.GetRequiredService<ReadinessMonitor>().State;
        NodeOverview[] expected = [.. own.Peers.Configuration.Nodes.Select(node => node.Name == self
            ? new NodeOverview(self, state.ToString(), null, state == NodeState.Starting ? own.Progress.Describe() : null, null)
            : new NodeOverview(node.Name, "", null, null, null))];
        return await ClusterObserver.AssessAsync(state == NodeState.Running ? host : null, expected, self, TimeProvider.System)
            .ConfigureAwait(false);
    }

    private static async Task<ClusterOverview> LookAsync(IServiceProvider host)
    {
        bool hasJobs = HasJobs(host);
        bool isUp = host.GetService<ReadinessMonitor>() is { State: NodeState.Running };
        string cluster = host.GetService<IOptions<ClusterOptions>>()?.Value.ServiceId ?? ClusterOptions.DefaultServiceId;
        return await ClusterObserver.CompleteAsync(AssessAsync(host), cluster, hasJobs && isUp ? host : null).ConfigureAwait(false)
            with { IsOfApplication = true, OmitsJobs = !hasJobs };
    }

    private static async Task<ClusterOverview> AssessAsClientAsync(IServiceProvider client) =>
        ClusterAssessment.Of(await ClientSurvey.CollectAsync(client, NodeCalls.Timeout, CancellationToken.None).ConfigureAwait(false));

    private static ClusterOverview Unconnected() => new()
    {
        Node = "",
        ClockMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds(),
        AssessmentVersion = ClusterAssessment.Version,
        Alarms = [new(AlarmKinds.NodeDown, true, "This process is not connected to the store.", "Check its gateways and its secret.")],
    };
}

using System.Net;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Core.Internal;
using Orleans.Metadata;
using Quorleans.Clerk;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>Does for the CLI by a gateway what <see cref="AdminApi"/>, <see cref="UserApi"/> and the peer port do by HTTP.</summary>
/// <param name="host">This silo's node.</param>
/// <param name="silos">Finds the silos of nodes.</param>
/// <param name="silo">This silo.</param>
/// <param name="logger">Receives the requests to stop.</param>
[NodePlacement, GrainType("quorleans.operator")]
internal sealed partial class OperatorGrain(NodeHost host, SiloLocator silos, ILocalSiloDetails silo, ILogger<OperatorGrain> logger)
    : NodeBoundGrain(silos, silo), IOperatorGrain
{
    private static readonly TimeSpan TimeForReply = TimeSpan.FromMilliseconds(200);

    /// <inheritdoc/>
    public Task<OperatorReply> StopNode(bool abrupt) => ReplyAsync(() =>
    {
        Func<Task> stop = ServiceProvider.GetService<INodeControl>() is { } control
            ? () => control.StopNodeAsync(host.Self!.Name, abrupt, CancellationToken.None)
            : StopOfApplication(abrupt);
        LogStop(logger, host.Name);
        // The silo's stop waits for this call.
        _ = Task.Run(async () =>
        {
            await Task.Delay(TimeForReply);
            await stop().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        });
        return Task.CompletedTask;
    });

    /// <inheritdoc/>
    public Task<OperatorReply> StartNode(string node) => ReplyAsync(() =>
        ServiceProvider.GetService<INodeControl>() is { EndsWithNode: false } control
            ? control.StartNodeAsync(node, CancellationToken.None)
            : throw Wrong($"Node {host.Peers.Configuration.Find(node).Name} is a process of its own: start it on its machine."));

    /// <inheritdoc/>
    public Task<OperatorReply> AddNode(string node, string address, int siloPort, int gateway, int http, int peer) => ReplyAsync(() =>
    {
        if (ClusterConfigurationFile.AddressProblem(address, out IPAddress? number) is { } problem)
            throw Wrong($"The address is '{address}'; {problem}.");
        if (Array.Exists([siloPort, gateway, http, peer], static port => port is < 1 or > IPEndPoint.MaxPort))
            throw Wrong("A port is 1 to 65535.");
        ConfiguredNode added = ConfiguredNode.Describe(node, number ?? IPAddress.Any, siloPort, gateway, http, peer);
        return ChangeListAsync(list => list.AddAsync(added with { Host = number is null ? address : null }));
    });

    /// <inheritdoc/>
    public Task<OperatorReply> IsRemoved(string node) => AnswerAsync(async () =>
    {
        await ChangeListAsync(static list => list.ReadAsync());
        if (host.Peers.Configuration.Removed.Contains(node)) return true;
        host.Peers.Configuration.Find(node);
        return false;
    });

    /// <inheritdoc/>
    public Task<OperatorReply> RemoveNode(string node) => ReplyAsync(() => ChangeListAsync(list => list.RemoveAsync(node)));

    /// <inheritdoc/>
    public Task<OperatorReply> AcceptLoss(string group) => AnswerAsync(() => host.RequireService().AcceptLossAsync(group));

    /// <inheritdoc/>
    public Task<OperatorReply> ListUsers() => AnswerAsync(() => Task.FromResult(new UserAdministration(host).List()));

    /// <inheritdoc/>
    public Task<OperatorReply> PutUser(string name, string role, string password) =>
        AnswerAsync(() => new UserAdministration(host).PutAsync(new UserReport(name, role, password), CancellationToken.None));

    /// <inheritdoc/>
    public Task<OperatorReply> RemoveUser(string name) =>
        AnswerAsync(() => new UserAdministration(host).RemoveAsync(name, CancellationToken.None));

    /// <inheritdoc/>
    public Task<OperatorReply> Deactivate(GrainId[] grains)
    {
        // These properties work only on the activation's scheduler.
        (IServiceProvider services, IGrainFactory factory) = (ServiceProvider, GrainFactory);
        return AnswerAsync(async () => services.GetService<INodeControl>() is not null
            ? -1
            : (await Task.WhenAll(grains.Select(id => DeactivateAsync(services, factory, id)))).Count(static was => was));
    }

    /// <inheritdoc/>
    public Task<OperatorReply> ReadTimesToLive(string[] groups, byte[][] keys, long[] versions) => AnswerAsync(() =>
        keys.Length <= KeyLifetimes.MostKeys && keys.Length == versions.Length && keys.All(static key => key is [_, ..])
            ? host.RequireService().ReadTimesToLiveAsync([.. groups.Distinct()], keys, versions)
            : throw Wrong($"Ask for up to {KeyLifetimes.MostKeys} keys, each with its version."));

    private static ClusterException Wrong(string message) => new(ClusterError.WrongState, message);

    private static Task<OperatorReply> ReplyAsync(Func<Task> action) => AnswerAsync(async () =>
    {
        await action();
        return true;
    });

    // Leaves the activation's scheduler and the caller's context: the work waits for the node's event loop, and may start a silo.
    private static async Task<OperatorReply> AnswerAsync<T>(Func<Task<T>> action)
    {
        Task<T> work;
        using (ExecutionContext.SuppressFlow()) work = Task.Run(action);
        try
        {
            return new OperatorReply(JsonSerializer.Serialize(await work, OwnJson.Web), null);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new OperatorReply("", e.Message);
        }
    }

    private static async Task<bool> DeactivateAsync(IServiceProvider services, IGrainFactory factory, GrainId id)
    {
        // A type that no silo has is not active, and Orleans would refuse the question.
        ClusterManifest silos = services.GetRequiredService<IClusterManifestProvider>().Current;
        if (!silos.AllGrainManifests.Any(manifest => manifest.Grains.ContainsKey(id.Type))) return false;
        IAddressable grain = factory.GetGrain(id);
        if (await factory.GetGrain<IManagementGrain>(0).GetActivationAddress(grain) is null) return false;
        await grain.AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        return true;
    }

    private Func<Task> StopOfApplication(bool abrupt)
    {
        if (abrupt) throw Wrong($"{host.Name} is part of an application, which the CLI stops only gracefully. Kill its process instead.");
        IHostApplicationLifetime application = ServiceProvider.GetRequiredService<IHostApplicationLifetime>();
        return () => Task.Run(application.StopApplication);
    }

    // Reads the list afterwards, so that the next command finds the change on this node.
    private async Task ChangeListAsync(Func<NodeRegistry, Task> change)
    {
        if (!host.Plan.Profile.DiscoversPeers)
            throw Wrong("An embedded cluster has a fixed list of nodes; it gets more with Quorleans.Silo --nodes N.");
        if (host.Self is { Peer: 0 })
            throw Wrong($"{host.Name} has no peer port, so its cluster has no list of nodes. See docs/hosting.md.");
        using NodeRegistry list = new(host.Peers, host.Members);
        await change(list);
        await list.ReadAsync();
    }

    [LoggerMessage(268, LogLevel.Warning, "{Node} stops, because a client has sent the command node stop.")]
    private static partial void LogStop(ILogger logger, string node);
}

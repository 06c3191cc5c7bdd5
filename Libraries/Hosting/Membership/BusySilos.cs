using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>Keeps the fast failure detection from evicting a process that is only busy.</summary>
/// <remarks>
/// Orleans answers probes on the thread pool, so blocking calls make a silo look frozen. A node's direct connections have their own
/// threads. This silo pings the other silos' nodes there, and withholds its vote as <see cref="SiloSilence"/> decides.
/// </remarks>
internal sealed partial class BusySilos(IServiceProvider services, ILogger<BusySilos> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    // A connection closes after two seconds without a response. So a frozen node is known within three, and Orleans votes after four.
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(1);
    private readonly ConcurrentDictionary<SiloAddress, SiloSilence> _silos = new();
    private readonly ConcurrentDictionary<SiloAddress, bool> _killed = new();
    private readonly RepeatedProblem _warnings = new(leastGap: TimeSpan.FromSeconds(10), TimeProvider.System);

    /// <summary>Adds the service once.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(BusySilos))) return;
        services.AddSingleton<BusySilos>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static provider => provider.GetRequiredService<BusySilos>());
        ExplicitEvictions.AddTo(services);
        OrleansPrivates.BusySilos.AddTo(services);
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        bool storeHasTheTable = services.GetService<IMembershipTable>() is RaftMembershipTable;
        if (!storeHasTheTable || services.GetService<SiloNodes>() is null) return;
        BackgroundLoop loop = new("the pings of other silos' nodes", _ => Task.FromResult(PingAll()), TimeProvider.System, logger)
        {
            SharesWakeUps = true,
        };
        // Orleans has read the table in the stage before. A silo votes while it joins, too.
        lifecycle.Subscribe(nameof(BusySilos), ServiceLifecycleStage.RuntimeGrainServices + 1, Start, _ => loop.StopAsync());

        Task Start(CancellationToken cancellationToken)
        {
            _ = loop.RunAsync(services.GetRequiredService<BackgroundLoops>(), CancellationToken.None);
            return Task.CompletedTask;
        }
    }

    /// <summary>Lets the eviction of a silo pass, because the application has asked for it.</summary>
    public void StopSparing(SiloAddress silo) => _killed[silo] = true;

    /// <summary>Whether to drop this silo's vote against another one. Orleans votes again after its next failed probe.</summary>
    public bool Spares(SiloAddress silo)
    {
        if (_killed.ContainsKey(silo)) return false;
        if (!_silos.TryGetValue(silo, out SiloSilence? silence) || !silence.Spares(SinceLastMessageOf(silo))) return false;
        if (_warnings.IsDue(silo.ToString())) LogBusy(logger, silo, SiloSilence.Limit.TotalSeconds);
        return true;
    }

    private TimeSpan? SinceLastMessageOf(SiloAddress silo)
    {
        if (OrleansPrivates.SinceLastMessage.Found?.DeclaringType is not { } type) return null;
        return services.GetService(type) is { } connections
            ? (TimeSpan?)OrleansPrivates.SinceLastMessage.Method.Invoke(connections, [silo])
            : null;
    }

    private TimeSpan PingAll()
    {
        SiloAddress own = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloNodes nodes = services.GetRequiredService<SiloNodes>();
        SiloAddress[] others =
        [
            .. from member in services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
               where member.Status != SiloStatus.Dead && !member.SiloAddress.Endpoint.Equals(own.Endpoint)
               select member.SiloAddress,
        ];
        foreach (SiloAddress gone in _silos.Keys.Except(others)) _silos.TryRemove(gone, out _);
        foreach (SiloAddress gone in _killed.Keys.Except(others)) _killed.TryRemove(gone, out _);
        foreach (SiloAddress silo in others)
        {
            if (nodes.Find(silo) is not { Length: > 0 } node) continue;
            _ = PingAsync(node, _silos.GetOrAdd(silo, static _ => new SiloSilence(TimeProvider.System)));
        }

        return PingInterval;
    }

    private async Task PingAsync(string node, SiloSilence silence)
    {
        if (services.GetRequiredService<INodeLinks>().Find(node, bytes: 0) is not ClientConnection connection)
        {
            silence.NodeResponds = false;
            return;
        }

        // Nodes of all versions respond at once to the question for an unknown ticket.
        Task<SubmitReply> ping = connection.AwaitAsync(ticket: 0);
        await ((Task)ping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // A node opens before its silo joins. So a node that is still starting belongs to a successor of the silo.
        silence.NodeResponds = ping.IsCompletedSuccessfully && ping.Result.Status != OutcomeStatus.Unavailable;
    }

    [LoggerMessage(9356, LogLevel.Warning,
        "Silo {Silo} misses Orleans' probes, but its node responds. Its thread pool is probably blocked. "
        + "It is evicted only after {Seconds} s without a message.")]
    private static partial void LogBusy(ILogger logger, SiloAddress silo, double seconds);
}

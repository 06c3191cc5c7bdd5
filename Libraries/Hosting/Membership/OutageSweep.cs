using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Declares the silos dead that have ended in an outage of the whole cluster, such as a power failure. Orleans lets no silo join while an
/// active row does not answer, and with no silo left to probe that row, it waits for three missed heartbeats of 30 s.
/// </summary>
/// <remarks>
/// A silo is declared dead only if all of this holds for <see cref="Silence"/>: a majority of the table's voters has no active silo; no
/// node's active silo accepts a connection; and the silo has written no heartbeat, and answers neither at its own port nor at its node's.
/// The kernel accepts connections for a paused or busy process, so such a silo is left to Orleans. A silo that is only disconnected ends
/// when it reads its row, as after any eviction. It cannot harm data meanwhile, because the store refuses its writes.
/// </remarks>
internal sealed partial class OutageSweep(NodeHost host, IServiceProvider services, ILogger<OutageSweep> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    // A pause of this process must not pass for the silence of others, so the rounds count, too.
    private const int LeastRounds = 2;
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(4), ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private readonly TimeProvider _time = TimeProvider.System;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // Orleans reads the table in the next stage.
        if (host.Plan.HostsNode) lifecycle.Subscribe(nameof(OutageSweep), ServiceLifecycleStage.RuntimeGrainServices - 1, TrySweepAsync);
    }

    private static bool IsUnchanged(MembersRow row, MembersRow earlier) => row.Silo == earlier.Silo && row.AliveMs == earlier.AliveMs;

    private static async Task<bool> AcceptsAsync(MembersRow row, CancellationToken cancellationToken)
    {
        IPEndPoint address = SiloAddress.FromParsableString(row.Silo).Endpoint;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ProbeTimeout);
        try
        {
            using Socket socket = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(address, limit.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    private async Task TrySweepAsync(CancellationToken cancellationToken)
    {
        if (services.GetRequiredService<IMembershipTable>() is not RaftMembershipTable
            || !services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.LivenessEnabled)
            return;
        try
        {
            foreach (MembersRow silo in await FindEndedAsync(cancellationToken).ConfigureAwait(false))
            {
                LogEnded(logger, host.Name, silo.Silo);
                await host.Members.RetireAsync(row => IsUnchanged(row, silo), cancellationToken).ConfigureAwait(false);
            }
        }
        catch (ClusterException)
        {
            // The table has lost its majority again. Orleans' join reports that.
        }
    }

    private async Task<MembersRow[]> FindEndedAsync(CancellationToken cancellationToken)
    {
        MembersRow[]? silent = null;
        long start = _time.GetTimestamp();
        for (int round = 1; ; round++)
        {
            (MembersAnswer table, _) = await host.Members.ReadAllAsync(cancellationToken).ConfigureAwait(false);
            MembersRow[] active = [.. table.Rows.Where(static row => row.Status == (int)SiloStatus.Active)];
            if (active.Length == 0 || !await HasMajorityRestartedAsync(active).ConfigureAwait(false)) return [];
            // A node that answers has a living silo, or retires its earlier one itself.
            silent = await WhereNotAsync(silent ?? active, NodeAnswersAsync).ConfigureAwait(false);
            if (silent.Length == 0) return [];
            MembersRow[] closed = await WhereNotAsync(active, AcceptsAsync).ConfigureAwait(false);
            silent = [.. silent.Where(earlier => closed.Any(row => IsUnchanged(row, earlier)))];
            // A node's living silo probes the others itself.
            if (silent.Length == 0 || active.Except(closed).Any(row => host.Peers.TryFind(row.Node) is not null)) return [];
            if (round >= LeastRounds && _time.GetElapsedTime(start) >= Silence) return silent;
            await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
        }

        async Task<MembersRow[]> WhereNotAsync(MembersRow[] rows, Func<MembersRow, CancellationToken, Task<bool>> probe)
        {
            bool[] answers = await Task.WhenAll(rows.Select(row => probe(row, cancellationToken))).ConfigureAwait(false);
            return [.. rows.Where((_, index) => !answers[index])];
        }
    }

    private async Task<bool> HasMajorityRestartedAsync(MembersRow[] active)
    {
        if (host.Service?.Raft is not { } raft || await raft.GetStateAsync(GroupNames.Members).ConfigureAwait(false) is not { } state)
            return false;
        string[] voters = [.. state.Membership.Voters.Select(static voter => voter.Node)];
        return 2 * voters.Count(voter => !active.Any(row => row.Node == voter)) > voters.Length;
    }

    private async Task<bool> NodeAnswersAsync(MembersRow row, CancellationToken cancellationToken)
    {
        if (host.Peers.TryFind(row.Node) is not { } node) return false;
        try
        {
            await host.Peers.SendAsync(node, HttpMethod.Get, PeerProtocol.NodesPath, null, ProbeTimeout, cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (PeerException e)
        {
            // Another node may have taken over the address.
            return e.Code is not ("Unreachable" or "Timeout" or "OtherNode" or "OtherCluster");
        }
    }

    [LoggerMessage(9354, LogLevel.Warning, "{Node} declares silo {Silo} dead: it does not answer after an outage of the cluster.")]
    private static partial void LogEnded(ILogger logger, string node, string silo);
}

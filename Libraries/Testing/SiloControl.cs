using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Testing;

/// <summary>Crashes, restarts and isolates the silos of one cluster.</summary>
internal sealed class SiloControl(ClusterAdapter cluster, TestNodes nodes)
{
    private readonly ClusterFaults _faults = ClusterFaults.Of(nodes);
    private readonly ConcurrentDictionary<TestNode, bool> _crashed = [];

    /// <summary>The nodes that have no silo since their crash.</summary>
    public TestNode[] Crashed => [.. _crashed.Keys.Where(static node => node.Silo is null).OrderBy(static node => node.Number)];

    /// <summary>The node that a silo hosts, or has hosted.</summary>
    /// <exception cref="ArgumentException">The silo is of another cluster.</exception>
    public TestNode NodeOf(SiloHandle silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        return nodes.History.GetValueOrDefault(silo.SiloAddress)
            ?? throw new ArgumentException($"The silo {silo.Name} hosts no node of this cluster's store.", nameof(silo));
    }

    /// <summary>The running silo of a node; null if it has none.</summary>
    public InProcessSiloHandle? FindHandle(TestNode node) =>
        Array.Find(cluster.Silos, silo => nodes.History.GetValueOrDefault(silo.SiloAddress) == node);

    /// <summary>Cuts a node's silo off from the store's traffic.</summary>
    public void Isolate(TestNode node)
    {
        if (node.Silo is not { } silo || FindHandle(node) is not { } handle)
            throw new InvalidOperationException($"Node {node.Name} cannot be isolated, because it does not run. Restart it first.");
        _faults.Outages.TryAdd(handle.SiloAddress, Outage.Isolated);
        silo.IsCutOff = true;
    }

    /// <summary>Ends all isolations.</summary>
    public void Heal()
    {
        foreach (SiloAddress silo in _faults.Outages.Keys)
        {
            if (_faults.Outages.TryRemove(KeyValuePair.Create(silo, Outage.Isolated))) nodes.History[silo].Silo?.IsCutOff = false;
        }
    }

    /// <summary>Crashes those of some nodes that run. All are silent before the first silo begins to stop.</summary>
    public Task CrashAsync(params IEnumerable<TestNode> victims)
    {
        InProcessSiloHandle[] silos = [.. victims.Select(FindHandle).OfType<InProcessSiloHandle>()];
        foreach (InProcessSiloHandle silo in silos) Silence(silo);

        // The application's code may block the thread that stops its silo, and the caller must be able to give up.
        return Task.Run(() => Task.WhenAll(silos.Select(cluster.KillAsync)));
    }

    /// <summary>Starts a silo for a node that has none.</summary>
    public async Task<InProcessSiloHandle> StartAsync(TestNode node, bool emptyDisk, CancellationToken cancellationToken)
    {
        if (!nodes.TryReserve(node)) throw new InvalidOperationException($"Node {node.Name} is starting already.");
        try
        {
            string folder = Path.Combine(nodes.Folder, node.Name);
            if (emptyDisk && Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
            InProcessSiloHandle silo = await cluster.StartAsync(node.Number, cancellationToken).ConfigureAwait(false);
            _crashed.TryRemove(node, out _);
            return silo;
        }
        catch
        {
            // A silo whose start has failed must not keep the node's folder locked.
            node.IsReserved = false;
            if (node.Silo?.Services.GetService<IHost>() is IAsyncDisposable host)
                await host.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Tells the silos and the client which silos run. Orleans' probes would take a minute to find that out.</summary>
    /// <returns>The reason why they do not know it yet, or null.</returns>
    public async Task<string?> SpreadMembershipAsync(CancellationToken cancellationToken)
    {
        TestSilo[] silos = nodes.Connected;
        TestGroup members = await TestGroup.ReadAsync(GroupNames.Members, silos).ConfigureAwait(false);
        foreach (TestSilo silo in silos)
        {
            // A TestCluster keeps Orleans' membership table in the store. Without a majority, no silo can be declared dead.
            bool usesStore = silo.Services.GetRequiredService<IMembershipTable>() is RaftMembershipTable;
            if (usesStore && !members.HasMajority) break;
            if (usesStore && members.Leader is null) return "The group members has not elected a leader.";
            if (await UpdateMembershipAsync(silo, cancellationToken).ConfigureAwait(false) is { } problem) return problem;
        }

        return cluster.FindClient() is { } client ? await ClientGateways.ConnectAsync(client, cluster.Silos).ConfigureAwait(false) : null;
    }

    /// <summary>Writes one line for each node.</summary>
    public void Describe(StringBuilder text)
    {
        foreach (TestNode node in nodes.History.Values.Distinct().OrderBy(static node => node.Number))
        {
            string state = node.Silo switch
            {
                null => _crashed.ContainsKey(node) ? "crashed" : "stopped",
                { IsCutOff: true } => "isolated",
                { IsConnected: true } => "running",
                { IsOpen: true, Host.HasEnded: true } failed => $"failed. {failed.Host.Service?.Problem}",
                _ => "starting or stopping",
            };
            text.AppendLine(CultureInfo.InvariantCulture, $"{node.Name} (silo {node.Number}): {state}");
        }
    }

    private void Silence(InProcessSiloHandle handle)
    {
        TestSilo silo = handle.ServiceProvider.GetRequiredService<TestSilo>();
        _crashed[silo.Node] = true;
        _faults.Outages[handle.SiloAddress] = Outage.Crashed;
        silo.IsCutOff = true;

        // The host would take the end of its node for a failed disk, and set the exit code of the test's process.
        silo.Host.Ended = null;
        new KillSwitch(handle.ServiceProvider).Kill();

        // Orleans still runs the silo's stop. Its writes must fail at once, and not after their timeouts.
        handle.ServiceProvider.GetRequiredService<OrleansClerk>().Dispose();
    }

    private async Task<string?> UpdateMembershipAsync(TestSilo silo, CancellationToken cancellationToken)
    {
        IClusterMembershipService membership = silo.Services.GetRequiredService<IClusterMembershipService>();
        ClusterMember? undead = membership.CurrentSnapshot.Members.Values.FirstOrDefault(member =>
            member.Status != SiloStatus.Dead && _faults.Outages.GetValueOrDefault(member.SiloAddress) == Outage.Crashed);
        TestSilo? unknown = Array.Find(nodes.Connected, other => !silo.Host.IsUp(other.Node.Name));
        if (undead is null && unknown is null) return null;

        if (undead is not null) await membership.TryKill(undead.SiloAddress).ConfigureAwait(false);
        await membership.Refresh(default, cancellationToken).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return undead is null
            ? $"The silo of {silo.Node.Name} does not know that {unknown!.Node.Name} runs."
            : $"The silo of {silo.Node.Name} does not know that {undead.Name} is dead.";
    }
}

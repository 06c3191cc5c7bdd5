using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration.Overrides;
using Orleans.Providers;
using Orleans.TestingHost;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Streams;

namespace Quorleans.Testing;

/// <summary>
/// The store in one of Orleans' test clusters, and the failures that a test can cause. <c>cluster.GetStore()</c> returns it.
/// </summary>
/// <remarks>
/// A silo's handle stands for its node, also after a restart. Each wait ends after <see cref="Timeout"/> with a
/// <see cref="TimeoutException"/>, whose message has the state of all nodes and groups.
/// </remarks>
public sealed class TestStore
{
    private static readonly ConditionalWeakTable<IServiceProvider, IClerk> Clerks = [];
    private readonly ClusterAdapter _cluster;
    private readonly TestNodes _nodes;
    private readonly SiloControl _silos;
    private readonly StateKeys _stateKeys;

    internal TestStore(ClusterAdapter cluster)
    {
        TestHostPrivates.All.Check(logger: null);
        if (cluster.Silos is not [{ ServiceProvider: var services }, ..])
            throw new InvalidOperationException("The test cluster has no silo in this process. Call DeployAsync before GetStore.");
        TestSilo silo = services.GetService<TestSilo>()
            ?? throw new InvalidOperationException("The silos of the test cluster have no store. Call UseQuorleans on them.");
        _nodes = silo.Cluster ?? throw new InvalidOperationException("The test cluster has no store of its own. Leave out the options "
            + "Nodes, Join, ClusterFile and Connection, and share no ServiceId or DataDirectory with a running test cluster. "
            + "Otherwise, use the version of Orleans that this package depends on.");
        _cluster = cluster;
        _silos = new SiloControl(cluster, _nodes);
        string serviceId = services.GetProviderClusterOptions(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME).Value.ServiceId;
        _stateKeys = new StateKeys(serviceId, keyPrefix: "");
    }

    /// <summary>A client of the key/value store. It uses the cluster's Orleans client, so it outlives every silo.</summary>
    /// <exception cref="InvalidOperationException">The cluster has no client.</exception>
    public IClerk Clerk => _cluster.FindClient() is { } client
        ? Clerks.GetValue(client, OpenClerk)
        : throw new InvalidOperationException("The test cluster has no client. Call its InitializeClientAsync first.");

    /// <summary>
    /// The longest time of each wait: above zero and up to a day, or <see cref="System.Threading.Timeout.InfiniteTimeSpan"/>.
    /// Default: one minute.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is outside of that range.</exception>
    public TimeSpan Timeout
    {
        get;
        set
        {
            if (value != System.Threading.Timeout.InfiniteTimeSpan)
                ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1));
            field = value;
        }
    } = TimeSpan.FromMinutes(1);

    /// <summary>Waits until the group with a key has a leader, and returns its silo. The key need not exist.</summary>
    public Task<InProcessSiloHandle> GetLeaderAsync(string key, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return FindLeaderAsync($"the key '{key}'", view => view.GroupOf(Encoding.UTF8.GetBytes(key)), cancellationToken);
    }

    /// <summary>Waits until the group with a grain's states has a leader, and returns its silo. The grain may run on another.</summary>
    public Task<InProcessSiloHandle> GetLeaderAsync(IAddressable grain, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(grain);
        byte[] key = _stateKeys.Of(grain.GetGrainId(), stateName: "").Record;
        return FindLeaderAsync($"the grain {grain.GetGrainId()}", view => view.GroupOf(key), cancellationToken);
    }

    /// <summary>Waits until a group has a leader, and returns its silo.</summary>
    /// <param name="group"><c>g1</c> has all data at first, <c>ctl</c> the map of shards, and <c>members</c> the list of nodes.</param>
    /// <exception cref="ArgumentException">The store has no such group.</exception>
    public Task<InProcessSiloHandle> GetGroupLeaderAsync(string group, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        return FindLeaderAsync($"the group {group}", Check, cancellationToken);

        string Check(StoreView view) => view.Map is { Groups.Length: > 0 } && !view.Groups.Contains(group)
            ? throw new ArgumentException($"There is no group '{group}'. The store has {string.Join(", ", view.Groups)}.", nameof(group))
            : group;
    }

    /// <summary>
    /// Waits until each group has a leader, no shard moves, and the running nodes have caught up. A node that has lost its disk must have
    /// its votes back. Nodes that are crashed, stopped or isolated do not count, as long as each group has a majority.
    /// </summary>
    public Task WaitUntilHealthyAsync(CancellationToken cancellationToken = default) => WaitAsync("a healthy store", async limit =>
    {
        StoreView view = await StoreView.ReadAsync(_nodes).ConfigureAwait(false);
        return view.FindProblem() ?? await _silos.SpreadMembershipAsync(limit).ConfigureAwait(false);
    }, cancellationToken);

    /// <summary>
    /// Ends a silo as <c>kill -9</c> would: it hands over no leadership, and its grains save nothing. The other silos and the client know
    /// of its death when this returns. Nothing happens if the node does not run.
    /// </summary>
    /// <exception cref="ArgumentException">The silo is of another cluster.</exception>
    public Task CrashAsync(SiloHandle silo, CancellationToken cancellationToken = default) =>
        CrashNodesAsync([_silos.NodeOf(silo)], cancellationToken);

    /// <summary>Crashes all silos at once.</summary>
    public Task CrashAllAsync(CancellationToken cancellationToken = default) =>
        CrashNodesAsync(_nodes.History.Values.Distinct(), cancellationToken);

    /// <summary>
    /// Starts a new silo for the node of another. If the node runs, it crashes first. The start needs a majority, so after a crash of all
    /// silos use <see cref="RestartAllAsync"/>.
    /// </summary>
    /// <param name="emptyDisk">Whether to delete the node's data. <see cref="WaitUntilHealthyAsync"/> waits for the new copy.</param>
    /// <returns>The new silo, which has the old one's place in the cluster's <c>Silos</c>.</returns>
    /// <exception cref="ArgumentException">The silo is of another cluster.</exception>
    public async Task<InProcessSiloHandle> RestartAsync(
        SiloHandle silo, bool emptyDisk = false, CancellationToken cancellationToken = default)
    {
        await CrashAsync(silo, cancellationToken).ConfigureAwait(false);
        InProcessSiloHandle started = await StartAsync(_silos.NodeOf(silo), emptyDisk, cancellationToken).ConfigureAwait(false);
        await SpreadMembershipAsync(cancellationToken).ConfigureAwait(false);
        return started;
    }

    /// <summary>Crashes the silos that run, starts all crashed ones with their disks, and waits until the store is healthy.</summary>
    public async Task RestartAllAsync(CancellationToken cancellationToken = default)
    {
        await CrashAllAsync(cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(_silos.Crashed.Select(node => StartAsync(node, emptyDisk: false, cancellationToken))).ConfigureAwait(false);
        await WaitUntilHealthyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Cuts all of the store's traffic between a silo and the other silos and clients, until <see cref="Heal"/> or the silo's restart.
    /// Orleans' probes and the application's grain calls still pass. So the silo keeps its grains, but their reads and writes time out.
    /// </summary>
    /// <exception cref="ArgumentException">The silo is of another cluster.</exception>
    /// <exception cref="InvalidOperationException">The node does not run.</exception>
    public void Isolate(SiloHandle silo) => _silos.Isolate(_silos.NodeOf(silo));

    /// <summary>Reconnects all isolated silos. <see cref="WaitUntilHealthyAsync"/> waits until they have caught up.</summary>
    public void Heal() => _silos.Heal();

    /// <summary>
    /// Makes the next write or clear of any state of a grain throw a <see cref="QuorleansStorageException"/>, on whichever silo it runs.
    /// Several calls fail as many writes, in their order. Dispose of the result to withdraw a fault that has not occurred.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The failure is not defined.</exception>
    public WriteFault FailNextWrite(IAddressable grain, WriteFailure failure)
    {
        ArgumentNullException.ThrowIfNull(grain);
        if (!Enum.IsDefined(failure)) throw new ArgumentOutOfRangeException(nameof(failure), failure, "Use BeforeCommit or AfterCommit.");
        ClusterFaults faults = ClusterFaults.Of(_nodes);
        WriteFault fault = new(grain.GetGrainId(), failure, faults);
        faults.Add(fault);
        return fault;
    }

    /// <summary>Returns the state of all nodes and replicas as text, for the output of a test. It needs no majority.</summary>
    public async Task<string> DescribeAsync()
    {
        StringBuilder text = new();
        _silos.Describe(text);
        await StoreView.DescribeReplicasAsync(Array.FindAll(_nodes.Silos, static silo => silo.IsOpen), text).ConfigureAwait(false);
        return text.ToString();
    }

    private static IClerk OpenClerk(IServiceProvider client)
    {
        TestClientClerk clerk = new(client);
        client.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.Register(clerk.Dispose);
        return clerk.Clerk;
    }

    private async Task CrashNodesAsync(IEnumerable<TestNode> nodes, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Task stopped = _silos.CrashAsync(nodes);
        using CancellationTokenSource limit = Limit(cancellationToken);
        try
        {
            await stopped.WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            const string hint = "A grain or a service has not stopped. It may wait for a fake clock.";
            throw await TimedOutAsync("the end of a crashed silo", hint).ConfigureAwait(false);
        }

        await SpreadMembershipAsync(cancellationToken).ConfigureAwait(false);
    }

    private Task SpreadMembershipAsync(CancellationToken cancellationToken) =>
        WaitAsync("Orleans' membership", _silos.SpreadMembershipAsync, cancellationToken);

    private async Task<InProcessSiloHandle> StartAsync(TestNode node, bool emptyDisk, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = Limit(cancellationToken);
        try
        {
            return await _silos.StartAsync(node, emptyDisk, limit.Token).ConfigureAwait(false);
        }
        catch (Exception) when (limit.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            const string hint = $"A silo starts only with a majority of the voters. {nameof(RestartAllAsync)} starts them together.";
            throw await TimedOutAsync($"the start of {node.Name}", hint).ConfigureAwait(false);
        }
    }

    private async Task<InProcessSiloHandle> FindLeaderAsync(
        string subject, Func<StoreView, string?> findGroup, CancellationToken cancellationToken)
    {
        InProcessSiloHandle? found = null;
        await WaitAsync($"the leader of {subject}", async _ =>
        {
            StoreView view = await StoreView.ReadAsync(_nodes).ConfigureAwait(false);
            if (findGroup(view) is not { } group) return view.ExplainNoLeader(GroupNames.Controller);
            if (view.LeaderOf(group) is { } leader) found = _silos.FindHandle(leader.Node);
            return found is null ? view.ExplainNoLeader(group) : null;
        }, cancellationToken).ConfigureAwait(false);
        return found!;
    }

    private async Task WaitAsync(string goal, Func<CancellationToken, Task<string?>> findProblem, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = Limit(cancellationToken);
        string? problem = null;
        try
        {
            while ((problem = await findProblem(limit.Token).WaitAsync(limit.Token).ConfigureAwait(false)) is not null)
                await Task.Delay(TestVoters.Pause, limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            problem ??= (await StoreView.ReadAsync(_nodes).ConfigureAwait(false)).FindProblem();
            throw await TimedOutAsync(goal, problem).ConfigureAwait(false);
        }
    }

    private CancellationTokenSource Limit(CancellationToken cancellationToken)
    {
        CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        return limit;
    }

    private async Task<TimeoutException> TimedOutAsync(string goal, string? problem)
    {
        string state = await DescribeAsync().ConfigureAwait(false);
        return new(FormattableString.Invariant($"Waited {Timeout.TotalSeconds:0.###} s for {goal}. {problem}{Environment.NewLine}{state}"));
    }
}

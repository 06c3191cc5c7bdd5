using System.Collections.Concurrent;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>The tails of a node's replicas: the changes that wait for the archive. Thread-safe.</summary>
/// <param name="replicas">The node's replicas.</param>
/// <param name="machines">Their state machines.</param>
/// <param name="time">The node's clock.</param>
internal sealed class NodeTails(LocalReplicas replicas, StateMachines machines, TimeProvider time)
{
    private readonly ConcurrentDictionary<string, Stamper> _stampers = new(StringComparer.Ordinal);

    /// <summary>The clock for stamps.</summary>
    public TailClock Clock => machines.TailClock;

    /// <summary>Returns the free bytes of the node's disk; -1 if unknown. Tests replace it to get a small limit.</summary>
    public Func<long> MeasureFreeBytes { get; set; } = () => NodeReports.Space(replicas.Path).Free;

    /// <summary>Slows the writes down. It does nothing unless the archive has backpressure.</summary>
    public TailThrottle Throttle { get; } = new(time);

    /// <summary>Called before a client's write is proposed.</summary>
    public void OnWrite(string group) => StamperOf(group)?.OnWrite();

    /// <summary>Logs a stamp in the groups that this node leads, or only in those whose keys expire. It waits up to 1 s.</summary>
    public async Task StampAsync(bool onlyExpiring)
    {
        IEnumerable<Task> stamps =
            from one in replicas.Raft?.Groups ?? []
            where !onlyExpiring || machines.FindStore(one.Name)?.HasExpiringTail == true
            select StamperOf(one.Name)?.StampAsync() ?? Task.CompletedTask;
        await Task.WhenAll(stamps).WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns a function that describes the tails of the present replicas, also after the node has closed.</summary>
    public Func<TailStatus[]> Observe()
    {
        KeyValueStateMachine[] stores =
            [.. (replicas.Raft?.Groups ?? []).Select(group => machines.FindStore(group.Name)).OfType<KeyValueStateMachine>()];
        return () => [.. stores.SelectMany(static store => store.DescribeTails())];
    }

    /// <summary>Answers a request at once. It does not wake a quiet group.</summary>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(TailRequest request)
    {
        if (replicas.Raft is not { } raft) return default;
        using TailAnswer answer = new(request);
        string[] groups =
        [
            .. from one in raft.Groups
               let store = machines.FindStore(one.Name)
               where store is not null
               orderby answer.TurnOf(store)
               select one.Name,
        ];

        // On a busy node each call to the loop waits for a thread, so the calls for all groups go together.
        ReplicaState?[] states = await Task.WhenAll(groups.Select(raft.GetStateAsync)).ConfigureAwait(false);

        // A replica that is cut off would report for ever that nothing has changed.
        IEnumerable<string> current = groups.Where((_, i) => states[i] is { Failure: null, IsMember: true, Leader: not null });
        await Task.WhenAll(current.Select(name => raft.LookAsync(name, (machine, _, _) => answer.Add((KeyValueStateMachine)machine))))
            .ConfigureAwait(false);

        // A read that may wait for the disk gets a thread of its own, because the pool belongs to the application.
        return !answer.ReadsDisk ? answer.Encode() : await Task.Factory
            .StartNew(answer.Encode, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
    }

    private Stamper? StamperOf(string group) =>
        Clock.Calendar is not null && machines.FindStore(group) is { ClusterVersion: >= ClusterFormats.Tails }
            ? _stampers.GetOrAdd(group, static (name, self) => self.CreateStamper(name), this)
            : null;

    private Stamper CreateStamper(string group) => new(Clock.Calendar!, async entry => replicas.Raft is { } raft
        && (await raft.ProposeAsync(group, incarnation: 0, entry, isUrgent: true).ConfigureAwait(false)).Status == OutcomeStatus.Ok);
}

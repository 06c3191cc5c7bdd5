using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// Coordinates all MapReduce jobs of a cluster. It assigns attempts to trackers, decides which attempt of a task succeeds, and ensures that a job's output is
/// published at most once. A
/// pure state machine, without clock, tasks or I/O.
/// </summary>
/// <remarks>
/// <para>
/// The state of a job is its journal. An outcome becomes an event. Waiting events are written to the store as one record, in an append that succeeds only for the job's
/// owner. Nothing that depends on them is changed, acknowledged or ordered before the record is there. So a coordinator that
/// takes over and reads the journal decides as the previous one would have.
/// </para>
/// <para>
/// The journal does not record which tracker runs an attempt. Trackers report that with each heartbeat. A new coordinator collects reports for one lease before it orders attempts again.
/// </para>
/// <para>Time is in milliseconds since 1970 and must never go back, because leases depend on it.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class CoordinatorCore
{
    private readonly CoordinatorOptions _options;
    private readonly string _writer;
    private readonly SortedDictionary<string, JobState> _jobs = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, TrackerState> _trackers = new(StringComparer.Ordinal);
    private List<CoordinatorEffect> _effects = [];

    /// <summary>Creates a coordinator without jobs. Call <see cref="Start"/> next.</summary>
    /// <param name="options">The options.</param>
    /// <param name="writer">Its name in the store, which must be unique.</param>
    public CoordinatorCore(CoordinatorOptions options, string writer)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(writer);
        (_options, _writer) = (options, writer);
    }

    /// <summary>Whether it has read the list of jobs.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Whether another coordinator owns its jobs. It then does nothing any more.</summary>
    public bool HasResigned { get; private set; }

    /// <summary>Returns the work to do, in order, and removes it from the list.</summary>
    public IReadOnlyList<CoordinatorEffect> TakeEffects()
    {
        if (_effects.Count == 0) return [];
        List<CoordinatorEffect> taken = _effects;
        _effects = [];
        return taken;
    }

    /// <summary>Ends the leases and pauses whose time is over. Call it a few times a second.</summary>
    /// <param name="nowMs">The time.</param>
    public void Tick(long nowMs)
    {
        if (HasResigned || !IsReady) return;
        foreach (TrackerState tracker in _trackers.Values)
            if (tracker.IsAlive && tracker.LeaseUntilMs < nowMs) Lose(tracker, nowMs);
        EndRecoveries(nowMs);
        RetrySweeps(nowMs);
        foreach (JobState job in Snapshot()) Advance(job, nowMs);
        PokeIdle();
    }

    private void Do(CoordinatorEffect effect) => _effects.Add(effect);

    private List<JobState> Snapshot() => [.. _jobs.Values];
}

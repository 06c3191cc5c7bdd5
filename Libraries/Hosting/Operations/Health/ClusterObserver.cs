using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Hosting;

/// <summary>Creates the overview. It asks all nodes at the same time for their reports and does not wait for silent ones. Concurrent readers share one overview.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClusterObserver
{
    private const int MostJobs = 20, MostSeconds = 30;
    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(300);
    private readonly Lock _lock = new();
    private readonly Func<TimeSpan, Task<ClusterOverview>> _make;
    private readonly TimeProvider _time;
    private readonly (Task<ClusterOverview>? Task, long At)[] _looks = new (Task<ClusterOverview>?, long)[MostSeconds + 1]; // by timeout

    /// <summary>Creates the observer of a process that runs nodes and no application.</summary>
    /// <param name="silo">The services of a running silo, or null while there is none.</param>
    /// <param name="known">The expected nodes. Their state is empty if this process must ask for it.</param>
    /// <param name="name">The node that answers.</param>
    /// <param name="cluster">The cluster's name; null for an embedded cluster.</param>
    /// <param name="time">The clock.</param>
    public ClusterObserver(
        Func<IServiceProvider?> silo, Func<IReadOnlyList<NodeOverview>> known, Func<string> name, string? cluster, TimeProvider time)
        : this(timeout => MakeAsync(known(), silo(), name(), cluster, time, timeout), () => silo()?.GetService<IClerk>(), time)
    {
        Host = silo;
    }

    /// <summary>Creates an observer that shares the results of a function.</summary>
    internal ClusterObserver(Func<TimeSpan, Task<ClusterOverview>> make, Func<IClerk?> store, TimeProvider time) =>
        (_make, _time, Grains, SetAside) = (make, time, new GrainCensus(store, time), new SetAsideSurvey(store, time));

    /// <summary>Returns the services through which events are read: those of a silo, even while it starts, or of a client.</summary>
    internal Func<IServiceProvider?> Host { get; init; } = static () => null;

    /// <summary>The stored grain types.</summary>
    internal GrainCensus Grains { get; }

    /// <summary>The events that are set aside.</summary>
    internal SetAsideSurvey SetAside { get; }

    /// <summary>The overview, at most 300 ms old.</summary>
    public Task<ClusterOverview> LookAsync() => LookAsync(seconds: 1);

    /// <summary>The overview from a survey that waits 1 to 30 seconds for each answer.</summary>
    internal Task<ClusterOverview> LookAsync(int seconds)
    {
        seconds = Math.Clamp(seconds, 1, MostSeconds);
        lock (_lock)
        {
            ref (Task<ClusterOverview>? Task, long At) look = ref _looks[seconds];
            if (look.Task is { IsCompleted: false }) return look.Task;
            if (look.Task is { IsCompletedSuccessfully: true } && _time.GetElapsedTime(look.At) < Freshness) return look.Task;
            look.At = _time.GetTimestamp();
            // Several requests share the survey, so it belongs to the trace of none.
            using (ExecutionContext.SuppressFlow()) return look.Task = Task.Run(() => _make(TimeSpan.FromSeconds(seconds)));
        }
    }

    /// <summary>The newest events from a time on, of all nodes that answer within some seconds. A limit of 0 means all.</summary>
    internal async Task<EventList> ReadEventsAsync(long sinceMs = 0, int limit = EventList.DefaultLimit, int seconds = 1)
    {
        JournalReader reader = await OpenJournalsAsync(seconds).ConfigureAwait(false);
        return await reader.ReadEventsAsync(sinceMs, limit).ConfigureAwait(false);
    }

    /// <summary>The history of the last minutes: the cluster's, or one node's.</summary>
    internal async Task<ClusterHistory> ReadHistoryAsync(int minutes = ClusterHistory.DefaultMinutes, string? node = null)
    {
        JournalReader reader = await OpenJournalsAsync(seconds: 1).ConfigureAwait(false);
        return await reader.ReadHistoryAsync(minutes, node).ConfigureAwait(false);
    }

    /// <summary>Assesses the cluster from a silo; without one, only from the expected nodes' states.</summary>
    internal static async Task<ClusterOverview> AssessAsync(
        IServiceProvider? silo, IReadOnlyList<NodeOverview> expected, string name, TimeProvider time, TimeSpan? timeout = null)
    {
        if (silo is not { } services)
        {
            NodeOverview[] nodes = [.. expected.Select(static node => node.State.Length > 0 ? node : node with { State = "Unknown" })];
            ClusterReports none = new() { Node = name, ClockMs = time.GetUtcNow().ToUnixTimeMilliseconds(), Nodes = nodes };
            return ClusterAssessment.Of(none);
        }

        return ClusterAssessment.Of(
            await NodeCalls.SurveyAsync(services, name.Length > 0 ? name : null, expected, time, timeout, default).ConfigureAwait(false));
    }

    /// <summary>Completes an assessment with the cluster's name and, if a silo is given, its newest jobs.</summary>
    internal static async Task<ClusterOverview> CompleteAsync(Task<ClusterOverview> assessment, string? cluster, IServiceProvider? silo)
    {
        IReadOnlyList<JobView>? jobs = silo is null ? null : await ListJobsAsync(silo).ConfigureAwait(false);
        return await assessment.ConfigureAwait(false) with { Cluster = cluster, Jobs = jobs };
    }

    // The reader asks only nodes that have just answered, so it can afford a longer timeout than the survey.
    private async Task<JournalReader> OpenJournalsAsync(int seconds) =>
        new(await LookAsync(seconds).ConfigureAwait(false), Host(), TimeSpan.FromSeconds(Math.Clamp(seconds, 3, MostSeconds)));

    private static Task<ClusterOverview> MakeAsync(
        IReadOnlyList<NodeOverview> expected, IServiceProvider? silo, string name, string? cluster, TimeProvider time, TimeSpan timeout) =>
        CompleteAsync(AssessAsync(silo, expected, name, time, timeout), cluster, silo);

    // Returns null if their coordinator does not answer.
    private static async Task<IReadOnlyList<JobView>?> ListJobsAsync(IServiceProvider silo)
    {
        using CancellationTokenSource limit = new(NodeCalls.Timeout);
        try
        {
            return await silo.GetRequiredService<IJobs>().ListAsync(MostJobs, limit.Token).WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }
}

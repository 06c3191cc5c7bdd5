using Quorleans.MapReduce.Jobs;

namespace Quorleans.Jobs.Tests.Simulation;

/// <summary>The invariants of every history.</summary>
internal static class Invariants
{
    public static void Check(World world)
    {
        foreach (ClientProcess client in world.Clients) Check(world, client.Job);
        Assert.Empty(world.Files.StagingFolders);
        Assert.True(world.Store.IsSwept, "something of an ended job is left in the store");
    }

    /// <summary>Only coordinators failed, so no completed task ran again.</summary>
    public static void NothingWasRepeated(World world)
    {
        foreach (((string job, TaskId task), int count) in world.Successes) Assert.True(count == 1, $"{job}/{task} was done {count} times");
    }

    // Each journaled outcome is on the stored timeline, however often the coordinator has changed.
    private static void CheckTimeline(JobIndexEntry entry, IReadOnlyList<JobEvent> history)
    {
        JobTimeline timeline = JobCodec.Decode<JobTimeline>(entry.Timeline);
        if (timeline.Omitted > 0) return;
        IEnumerable<string> journaled = history.Where(static e => e.Outcome is not null)
            .Select(static e => $"{e.Outcome!.Key.Task} {e.Outcome.Key.Attempt} {e.Tracker} {e.Outcome.Failure is not null}");
        IEnumerable<string> shown = timeline.Attempts.Where(static span => span.State is not (AttemptState.Lost or AttemptState.Stopped))
            .Select(static span => $"{span.Task} {span.Attempt} {span.Node} {span.State == AttemptState.Failed}");
        Assert.Equal(journaled.Distinct().Order(StringComparer.Ordinal), shown.Order(StringComparer.Ordinal));

        // A tracker may report a success again after its output was given up. The job then counts that attempt twice.
        int repeated = journaled.Count() - journaled.Distinct().Count();
        Assert.Equal(entry.View.Attempts, timeline.Attempts.Count + repeated);
    }

    private static void Check(World world, SimulatedJob job)
    {
        IReadOnlyList<JobEvent> history = world.Store.HistoryOf(job.Spec.Id);
        Dictionary<TaskId, AttemptId> winners = [];
        Dictionary<TaskId, int> failures = [];
        JobEventKind? end = null;
        foreach (JobEvent e in history)
        {
            Assert.True(end is null, $"{job.Spec.Id}: {e.Kind} after {end}");
            switch (e.Kind)
            {
                case JobEventKind.PlanWon or JobEventKind.MapWon or JobEventKind.ReduceWon:
                    AttemptKey key = e.Outcome!.Key;
                    Assert.True(winners.TryAdd(key.Task, key.Attempt), $"{key.Job}/{key.Task} has a second winner, {key.Attempt}");
                    Assert.False(world.LeaseLost.Contains(key), $"{key} won without a lease");
                    break;
                case JobEventKind.MapsLost:
                    int step = winners.Keys.Max(static task => task.Step);
                    foreach (LostMap lost in e.Lost)
                        if (winners.TryGetValue(new TaskId(step, TaskKind.Map, lost.Map), out AttemptId attempt) && attempt == lost.Attempt) winners.Remove(new TaskId(step, TaskKind.Map, lost.Map));
                    break;
                case JobEventKind.TaskFailed:
                    TaskId failed = e.Outcome!.Key.Task;
                    failures[failed] = failures.GetValueOrDefault(failed) + 1;
                    Assert.True(failures[failed] <= job.Spec.MaxAttempts + job.Spec.MaxBadRecords, $"{failed} failed {failures[failed]} times");
                    break;
                case JobEventKind.Published or JobEventKind.Failed or JobEventKind.Cancelled:
                    end = e.Kind;
                    break;
            }
        }

        Assert.NotNull(end);
        Assert.Equal(JobState.PhaseOf(end.Value), world.Store.IndexOf(job.Spec.Id)!.View.Phase);
        CheckTimeline(world.Store.IndexOf(job.Spec.Id)!, history);
        var published = world.Files.Published.FindAll(one => one.Job == job.Spec.Id);
        Assert.Equal(end == JobEventKind.Published ? 1 : 0, published.Count);
        if (end != JobEventKind.Published) return;
        string[] expected = [.. Enumerable.Range(0, job.Reducers).Select(i => new TaskId(job.Steps - 1, TaskKind.Reduce, i)).Select(task => $"{task}-{winners[task]}")];
        Assert.Equal(expected, published[0].Files);

        // Counters are exact: each task of the last step counts once, however often it ran.
        JobView view = world.Store.IndexOf(job.Spec.Id)!.View;
        Assert.Equal([new("done", job.Maps + job.Reducers)], view.Counters);
        Assert.InRange(view.BadRecords, 0, job.Spec.MaxBadRecords);
    }
}

namespace Quorleans.MapReduce.Jobs;

public sealed partial class CoordinatorCore
{
    /// <summary>The maximum number of map outputs that one answer lists. They are the largest part of an answer.</summary>
    private const int MaxPlacesInAnswer = 100_000;

    /// <summary>
    /// Fills a tracker's free slots. Each slot goes to the job with the fewest running attempts among those with waiting tasks, and to the oldest of several.
    /// </summary>
    private void Assign(TrackerState tracker, List<TaskOrder> orders, long nowMs)
    {
        int places = 0;
        for (int free = tracker.Slots - tracker.Busy; free > 0 && places < MaxPlacesInAnswer; free--)
        {
            bool isBackup = false;
            if (FindWork(tracker) is not { } task)
            {
                if (FindSlow(tracker, nowMs) is not { } slow) return;
                (task, isBackup) = (slow, true);
            }

            TaskOrder order = Order(task.Job, task.Task, tracker, isBackup, nowMs);
            places += order.Reduce?.Maps.Count ?? 0;
            orders.Add(order);
        }
    }

    private Work? FindWork(TrackerState tracker)
    {
        Work? best = null;
        foreach (JobState job in _jobs.Values)
            if (CanBegin(job) && (best is null || job.Running < best.Value.Job.Running) && NextTask(job, tracker) is { } task) best = new Work(job, task);
        return best;
    }

    private static bool CanBegin(JobState job) =>
        !job.HasEnded && !job.IsClosing && job.CommitGeneration == 0 && job.RecoverUntilMs == 0 && !job.Step.IsDone
        && job.SubmittedMs > 0 && (job.IsPrepared || job.Step.Number > 0 || job.Step.Plan is not null);

    private TaskState? NextTask(JobState job, TrackerState tracker)
    {
        if (IsOutdated(job, tracker)) return null;
        TaskKind phase = job.Step.Phase;
        if (phase == TaskKind.Plan) return job.Step.HasWaiting(phase) && !IsAvoided(job, job.Step.PlanTask, tracker) ? job.Step.PlanTask : null;
        TaskState[] tasks = phase == TaskKind.Map ? job.Step.Maps : job.Step.Reduces;
        foreach (int index in job.Step.WaitingOf(phase))
            if (!IsAvoided(job, tasks[index], tracker)) return tasks[index];
        return null;
    }

    // Avoid a tracker on which the task, or many tasks of the job, failed, as long as there is a better one.
    private bool IsAvoided(JobState job, TaskState task, TrackerState tracker)
    {
        if (!IsBad(job, task, tracker)) return false;
        foreach (TrackerState other in _trackers.Values)
        {
            bool isAlternative = other != tracker && other.CanWork;
            if (isAlternative && IsSuitable(job, task, other)) return true;
        }

        return false;
    }

    private bool IsSuitable(JobState job, TaskState task, TrackerState tracker) => !IsBad(job, task, tracker) && !IsOutdated(job, tracker);

    // During an upgrade, an older engine ignores new settings when it plans, and may read, partition or write a user's types differently.
    private bool IsOutdated(JobState job, TrackerState tracker)
    {
        bool runsAssembly = job.Spec.Application.Contains(".dll", StringComparison.OrdinalIgnoreCase);
        if (!runsAssembly && job.Step.Phase != TaskKind.Plan) return false;
        foreach (TrackerState other in _trackers.Values)
            if (other.CanWork && other.EngineVersion > tracker.EngineVersion) return true;
        return false;
    }

    private bool IsBad(JobState job, TaskState task, TrackerState tracker) => job.FailuresOn(tracker.Name) >= _options.TrackerFailures || task.HasFailedOn(tracker.Name);

    private TaskOrder Order(JobState job, TaskState task, TrackerState tracker, bool isBackup, long nowMs)
    {
        AttemptId attempt = new(job.Generation, ++task.Ordered);
        TaskOrder order = new() { Spec = job.Spec, Task = task.Id, Attempt = attempt, Secret = job.Secret };
        Add(job, task, order.Key, tracker, nowMs, isBackup);
        if (isBackup) job.Backups++;
        return task.Id.Kind switch
        {
            TaskKind.Plan => order with { Plan = new PlanOrder(job.Inputs, Slots()) { AvoidsOlderTrackers = true } },
            TaskKind.Map => order with { Map = new MapOrder(job.Step.Plan!.File, [.. task.Skip], task.Ordered == 1 && HasOneProcess()) },
            _ => order with { Reduce = new ReduceOrder(job.Step.Plan!.File, job.Step.Outputs()) },
        };
    }

    // A map task is repeated when its output was lost. Its next output goes to files, so that this ends in any case.
    private bool HasOneProcess()
    {
        TrackerState? first = null;
        foreach (TrackerState tracker in _trackers.Values)
        {
            if (!tracker.IsAlive) continue;
            first ??= tracker;
            if (tracker.Process.Length == 0 || !string.Equals(tracker.Process, first.Process, StringComparison.Ordinal) || !string.Equals(tracker.Machine, first.Machine, StringComparison.Ordinal)) return false;
        }

        return first is not null;
    }

    private int Slots()
    {
        int slots = 0;
        foreach (TrackerState tracker in _trackers.Values)
            if (tracker.IsAlive) slots += tracker.Slots;
        return Math.Max(1, slots);
    }

    private readonly record struct Work(JobState Job, TaskState Task);
}

namespace Quorleans.MapReduce.Jobs;

/// <summary>The state of a job: the result of its events, and the coordinator's pending work.</summary>
internal sealed class JobState(JobSpec spec)
{
    private const int MaxFailuresShown = 20;
    private const int MaxSlowestShown = 10;
    private const int MaxFailureCharacters = 500;
    private readonly SortedDictionary<string, int> _trackerFailures = new(StringComparer.Ordinal);

    public JobSpec Spec { get; } = spec;

    /// <summary>See <see cref="TaskOrder.Secret"/>.</summary>
    public string Secret { get; private set; } = "";

    /// <summary>The job's owner in the store, after the append in flight. Null if nothing of the job is in the store.</summary>
    public JobOwner? Owner { get; set; }

    public int Generation { get; set; } = 1;

    public long SubmittedMs { get; private set; }

    public StepState Step { get; private set; } = new(0, 0);

    /// <summary>The reports of the finished steps.</summary>
    public List<JobReport> Past { get; } = [];

    /// <summary>The output files of the step before.</summary>
    public IReadOnlyList<string> Inputs { get; private set; } = [];

    /// <summary>The generation that may publish; 0 if there is none yet.</summary>
    public int CommitGeneration { get; private set; }

    /// <summary>How it ended; null: it has not.</summary>
    public JobPhase? EndedAs { get; private set; }

    public string? Error { get; private set; }

    public long EndedMs { get; private set; }

    /// <summary>The reason for a failure that is not yet in the store; otherwise null.</summary>
    public string? Failure { get; private set; }

    /// <summary>Whether a client has requested its cancellation.</summary>
    public bool IsCancelled { get; set; }

    public bool HasEnded => EndedAs is not null;

    /// <summary>Whether the job only has to end. It may still turn out to be published.</summary>
    public bool IsClosing => IsCancelled || Failure is not null;

    public bool IsLastStep => Step.Plan is { } plan && Step.Number + 1 >= plan.Steps;

    /// <summary>Events that wait for the append before them.</summary>
    public List<JobEvent> Queue { get; } = [];

    /// <summary>Events that are being appended to the store.</summary>
    public List<JobEvent> InFlight { get; } = [];

    /// <summary>A file operation is in progress.</summary>
    public bool IsWorking { get; set; }

    public bool IsPrepared { get; set; }

    /// <summary>The time before which failed operations are not repeated.</summary>
    public long RetryAtMs { get; set; }

    /// <summary>The number of running attempts.</summary>
    public int Running { get; set; }

    /// <summary>Backups among them.</summary>
    public int RunningBackups { get; set; }

    /// <summary>Attempts that must stop. The coordinator adopts a running attempt of an earlier generation only if it is not among them.</summary>
    public HashSet<AttemptKey> Dead { get; } = [];

    /// <summary>The time until which the coordinator only collects reports about running attempts; 0 afterwards.</summary>
    public long RecoverUntilMs { get; set; }

    /// <summary>Trackers that have reported since it was taken over.</summary>
    public HashSet<string> Heard { get; } = new(StringComparer.Ordinal);

    /// <summary>Trackers that may still run attempts which were stopped when the job ended.</summary>
    public SortedSet<string> StoppingOn { get; } = new(StringComparer.Ordinal);

    public int Attempts { get; set; }

    public int Retries { get; set; }

    public int Backups { get; set; }

    public string Status { get; set; } = "";

    public List<string> Failures { get; } = [];

    public AttemptHistory History { get; } = new();

    public int FailuresOn(string tracker) => _trackerFailures.GetValueOrDefault(tracker);

    /// <summary>The completed tasks that took longest, the slowest first.</summary>
    public List<TaskView> Slowest { get; } = [];

    /// <summary>Puts a task among the slowest if it belongs there.</summary>
    /// <param name="slowest">The slowest so far, in order.</param>
    /// <param name="task">The task.</param>
    public static void AddSlow(List<TaskView> slowest, TaskView task)
    {
        int at = slowest.Count;
        while (at > 0 && slowest[at - 1].Milliseconds < task.Milliseconds) at--;
        if (at == MaxSlowestShown) return;
        slowest.Insert(at, task);
        if (slowest.Count > MaxSlowestShown) slowest.RemoveAt(MaxSlowestShown);
    }

    public void Fail(string why) => Failure ??= why;

    public void NoteFailure(string text)
    {
        if (Failures.Count == MaxFailuresShown) Failures.RemoveAt(0);
        Failures.Add(Text.Cut(text, MaxFailureCharacters));
    }

    /// <summary>The number of records skipped so far.</summary>
    public long BadRecords()
    {
        long sum = Step.Report.BadRecords;
        foreach (JobReport step in Past) sum += step.BadRecords;
        return sum;
    }

    /// <summary>Applies a journaled event, in the coordinator that wrote it and in one that reads the journal after a take-over.</summary>
    public void Apply(JobEvent e)
    {
        if (e.Outcome is { } outcome) History.End(outcome, e.Tracker ?? "", e.AtMs);
        switch (e.Kind)
        {
            case JobEventKind.Submitted:
                (SubmittedMs, Secret) = (e.AtMs, e.Secret ?? "");
                Step = new StepState(0, e.AtMs);
                break;
            case JobEventKind.PlanWon:
                if (Step.Plan is null) Step.WinPlan(e.Outcome!);
                break;
            case JobEventKind.MapWon or JobEventKind.ReduceWon:
                ApplyWin(e);
                break;
            case JobEventKind.MapsLost:
                ApplyLoss(e);
                break;
            case JobEventKind.TaskFailed:
                ApplyFailure(e);
                break;
            case JobEventKind.StepBegun:
                Past.Add(ReportStep(e.AtMs));
                Inputs = Step.Files();
                Step = new StepState(Step.Number + 1, e.AtMs);
                break;
            case JobEventKind.Committing:
                CommitGeneration = e.Generation;
                break;
            default:
                EndedAs = PhaseOf(e.Kind);
                Error = e.Error;
                EndedMs = e.AtMs;
                break;
        }
    }

    public static JobPhase PhaseOf(JobEventKind end) => end switch
    {
        JobEventKind.Published => JobPhase.Done,
        JobEventKind.Failed => JobPhase.Failed,
        _ => JobPhase.Cancelled,
    };

    /// <summary>The report of the current step, which must be done.</summary>
    public JobReport ReportStep(long nowMs)
    {
        const int mostPlaces = 100;
        const double msPerSecond = 1000;
        List<string> places = [];
        foreach (TaskState map in Step.Maps)
        {
            if (map.Counted?.Map is not { } outcome) continue;
            foreach (string place in outcome.BadRecordPlaces)
                if (places.Count < mostPlaces) places.Add(place);
        }

        long mappedMs = Step.MappedMs == 0 ? nowMs : Step.MappedMs;
        return Step.Report with
        {
            BadRecordPlaces = places, MapSeconds = Math.Max(0, mappedMs - Step.BegunMs) / msPerSecond, Seconds = Math.Max(0, nowMs - Step.BegunMs) / msPerSecond, Counters = Step.Counters(),
        };
    }

    private void ApplyWin(JobEvent e)
    {
        if (Step.Find(e.Outcome!.Key.Task) is not { Won: null } task) return;
        Step.Win(task, e.Outcome, e.Output, e.AtMs);
        AddSlow(Slowest, new TaskView(task.Id.ToString(), e.Tracker ?? e.Output?.Tracker ?? "", e.Outcome.Milliseconds, IsRunning: false, Fraction: 1));
        long bad = BadRecords();
        if (bad > Spec.MaxBadRecords) Fail($"{bad} records are bad, and {Spec.MaxBadRecords} may be{FirstPlace(e.Outcome)}. Correct the input, or allow more bad records.");
    }

    private void ApplyLoss(JobEvent e)
    {
        foreach (LostMap lost in e.Lost)
        {
            if (Step.IsDone || Step.Find(new TaskId(Step.Number, TaskKind.Map, lost.Map)) is not { } map || !map.Is(lost.Attempt)) continue;
            string tracker = map.Output!.Tracker;
            History.LoseOutput(map.Won!.Key);
            Step.Lose(map);
            if (e.Outcome is not null && ++map.Losses >= Spec.MaxAttempts)
                Fail($"The output of task {map.Id} could not be read {map.Losses} times, last from node {tracker}: {e.Outcome.Failure?.Message}");
        }

        if (e.Outcome is null || Step.Find(e.Outcome.Key.Task) is not { } reduce) return;
        reduce.Fail(e.Outcome.Key.Attempt, e.Tracker!, counts: false);
        const int lossesPerAttempt = 3;
        if (++reduce.Losses >= lossesPerAttempt * Spec.MaxAttempts)
            Fail($"Task {reduce.Id} could not get its input {reduce.Losses} times, last on node {e.Tracker}: {e.Outcome.Failure?.Message}");
    }

    private void ApplyFailure(JobEvent e)
    {
        TaskOutcome outcome = e.Outcome!;
        if (Step.Find(outcome.Key.Task) is not { } task) return;
        TaskFailure failure = outcome.Failure!;

        // A crash at a record that is skipped from now on does not count against the task. The maximum number of bad records limits such crashes.
        bool skips = failure is { Kind: TaskFailureKind.Crash, Record: not null } && Spec.MaxBadRecords > BadRecords() && task.Skip.Count < Spec.MaxBadRecords && task.AddSkip(failure.Record.Value);
        task.Fail(outcome.Key.Attempt, e.Tracker!, counts: !skips);
        NoteFailure($"{outcome.Key.Task}/{outcome.Key.Attempt} on {e.Tracker}: {failure.Message}");
        if (!skips) _trackerFailures[e.Tracker!] = FailuresOn(e.Tracker!) + 1;
        if (failure.Kind == TaskFailureKind.Job) Fail(failure.Message);
        else if (task.Failures >= Spec.MaxAttempts) Fail($"Task {task.Id} failed {task.Failures} times, last on node {e.Tracker}: {failure.Message}");
    }

    private static string FirstPlace(TaskOutcome outcome) => outcome.Map is { BadRecordPlaces: [var place, ..] } ? $", such as {place}" : "";
}

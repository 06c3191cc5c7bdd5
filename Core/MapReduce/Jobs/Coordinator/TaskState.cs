namespace Quorleans.MapReduce.Jobs;

/// <summary>The state of a task: the result of journaled events, and its running attempts.</summary>
internal sealed class TaskState(TaskId id)
{
    private List<FailedAttempt>? _failed;
    private List<RecordPlace>? _skip;

    public TaskId Id { get; } = id;

    /// <summary>The outcome of its successful attempt, or null.</summary>
    public TaskOutcome? Won { get; private set; }

    /// <summary>For a successful map task, its runs.</summary>
    public MapOutput? Output { get; private set; }

    /// <summary>The number of failed attempts that count.</summary>
    public int Failures { get; private set; }

    /// <summary>Map: how often its output could not be read. Reduce: how often it could not get its input.</summary>
    public int Losses { get; set; }

    /// <summary>Records that ended earlier attempts' processes.</summary>
    public IReadOnlyList<RecordPlace> Skip => _skip ?? (IReadOnlyList<RecordPlace>)[];

    /// <summary>Attempts that run: one, or two when one is a backup.</summary>
    public List<LiveAttempt> Live { get; } = [];

    /// <summary>The number of attempts that this coordinator ordered.</summary>
    public int Ordered { get; set; }

    /// <summary>Whether its success is being written to the journal.</summary>
    public bool IsDeciding { get; set; }

    public bool Is(AttemptId attempt) => Won is { } won && won.Key.Attempt == attempt;

    /// <summary>The outcome that the job's sums contain: the latest success, even if its output was lost, until another attempt succeeds.</summary>
    public TaskOutcome? Counted { get; private set; }

    public void Win(TaskOutcome outcome, MapOutput? output)
    {
        (Won, Counted, Output) = (outcome, outcome, output);
        IsDeciding = false;
    }

    public void Lose() => (Won, Output) = (null, null);

    public void Fail(AttemptId attempt, string tracker, bool counts)
    {
        (_failed ??= []).Add(new FailedAttempt(attempt, tracker));
        if (counts) Failures++;
    }

    public bool AddSkip(RecordPlace place)
    {
        if (_skip is not null && _skip.Contains(place)) return false;
        (_skip ??= []).Add(place);
        return true;
    }

    public bool HasFailed(AttemptId attempt)
    {
        if (_failed is null) return false;
        foreach (FailedAttempt failed in _failed)
            if (failed.Attempt == attempt) return true;
        return false;
    }

    public bool HasFailedOn(string tracker)
    {
        if (_failed is null) return false;
        foreach (FailedAttempt failed in _failed)
            if (string.Equals(failed.Tracker, tracker, StringComparison.Ordinal)) return true;
        return false;
    }

    public LiveAttempt? FindLive(AttemptId attempt)
    {
        foreach (LiveAttempt live in Live)
            if (live.Key.Attempt == attempt) return live;
        return null;
    }

    private readonly record struct FailedAttempt(AttemptId Attempt, string Tracker);
}

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// Collects a job's <see cref="JobTimeline"/>. A coordinator that takes over restores the reported outcomes from the journal, which
/// has no record of lost and stopped attempts.
/// </summary>
internal sealed class AttemptHistory
{
    /// <summary>The maximum number of ended attempts in a timeline.</summary>
    public const int MaxAttempts = 1000;

    private const int MaxErrors = 50, MaxErrorCharacters = 500;
    private readonly Dictionary<AttemptKey, AttemptSpan> _running = [], _ended = [];
    private int _omitted, _errors;

    /// <summary>Records that an attempt was ordered or adopted.</summary>
    public void Begin(LiveAttempt live) =>
        _running[live.Key] = Create(live.Key, live.Tracker.Name, live.StartedMs) with { IsBackup = live.IsBackup };

    /// <summary>Ends an attempt that has no outcome.</summary>
    public void Abandon(AttemptKey key, AttemptState state, long nowMs)
    {
        if (_running.Remove(key, out AttemptSpan? span)) Keep(key, Until(span, nowMs) with { State = state });
    }

    /// <summary>Ends an attempt with its journaled outcome.</summary>
    public void End(TaskOutcome outcome, string node, long atMs)
    {
        // An attempt of an earlier coordinator is unknown here, or was adopted after its start. Its tracker has measured its duration.
        long startMs = atMs - outcome.Milliseconds;
        if (!_running.Remove(outcome.Key, out AttemptSpan? span)) span = Create(outcome.Key, node, startMs);
        span = span with { StartMs = Math.Min(span.StartMs, startMs), State = AttemptState.Done };
        if (outcome.Failure is { } failure) span = span with { State = AttemptState.Failed, Error = Limit(failure.Message) };
        Keep(outcome.Key, Until(span, atMs));
    }

    /// <summary>Records that the output of a successful map attempt is gone.</summary>
    public void LoseOutput(AttemptKey key)
    {
        if (_ended.TryGetValue(key, out AttemptSpan? span)) _ended[key] = span with { State = AttemptState.OutputLost };
    }

    /// <summary>Returns the compressed timeline.</summary>
    /// <param name="submittedMs">The time of the job's submission.</param>
    /// <param name="nowMs">The time.</param>
    /// <param name="unfinished">The state of attempts that have not ended.</param>
    public byte[] Encode(long submittedMs, long nowMs, AttemptState unfinished)
    {
        Trim();
        List<AttemptSpan> spans = [.. _ended.Values];
        foreach (AttemptSpan span in _running.Values) spans.Add(Until(span, nowMs) with { State = unfinished });
        spans.Sort(static (one, other) =>
            one.StartMs == other.StartMs ? string.CompareOrdinal(one.Task, other.Task) : one.StartMs.CompareTo(other.StartMs));
        spans = spans.ConvertAll(span => span with { StartMs = Math.Max(0, span.StartMs - submittedMs) });
        return JobCodec.EncodeCompressed(new JobTimeline(spans, _omitted));
    }

    private static AttemptSpan Create(AttemptKey key, string node, long startMs) =>
        new(key.Task.ToString(), key.Attempt.ToString(), key.Task.Kind, node, startMs, 0, AttemptState.Running);

    private static AttemptSpan Until(AttemptSpan span, long endMs) => span with { Milliseconds = Math.Max(0, endMs - span.StartMs) };

    private static (bool IsUnusual, long Milliseconds) InterestOf(AttemptSpan span) => (span.State != AttemptState.Done, span.Milliseconds);

    private string Limit(string error) => ++_errors <= MaxErrors ? Text.Cut(error, MaxErrorCharacters) : "See the task's log.";

    private void Keep(AttemptKey key, AttemptSpan span)
    {
        _ended[key] = span;
        // Trimming sorts all attempts, so it waits until it can remove many.
        if (_ended.Count >= 2 * MaxAttempts) Trim();
    }

    private void Trim()
    {
        int excess = _ended.Count - MaxAttempts;
        if (excess <= 0) return;
        List<KeyValuePair<AttemptKey, AttemptSpan>> all = [.. _ended];
        all.Sort(static (one, other) => InterestOf(one.Value).CompareTo(InterestOf(other.Value)));
        for (int i = 0; i < excess; i++) _ended.Remove(all[i].Key);
        _omitted += excess;
    }
}

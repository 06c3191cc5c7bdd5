using System.Collections.Immutable;

namespace Quorleans.KeyValue.Controller;

/// <summary>The results of one client's commands that a retry may still ask for. Immutable.</summary>
/// <param name="Floor">The highest sequence number up to which all commands are acknowledged.</param>
/// <param name="LatestDeadlineMs">The latest deadline of its executed commands. <see cref="NoDeadline"/> keeps the session forever.</param>
/// <param name="Results">The results above the floor, by sequence number.</param>
internal sealed record ControllerSession(long Floor, long LatestDeadlineMs, ImmutableArray<SessionResult> Results)
{
    /// <summary>The deadline of a command without one.</summary>
    public const long NoDeadline = long.MaxValue;

    /// <summary>Finds the result of a command.</summary>
    public bool TryGet(long sequence, out ControllerResult result)
    {
        foreach (SessionResult done in Results)
        {
            if (done.Sequence != sequence) continue;
            result = done.Result;
            return true;
        }

        result = default;
        return false;
    }

    /// <summary>Returns the session with a higher floor, without the results that the floor acknowledges.</summary>
    public ControllerSession Acknowledge(long floor) =>
        floor <= Floor ? this : this with { Floor = floor, Results = Results.RemoveAll(done => done.Sequence <= floor) };

    /// <summary>Returns the session with one more result.</summary>
    public ControllerSession Add(SessionResult done)
    {
        int at = Results.Length;
        while (at > 0 && Results[at - 1].Sequence > done.Sequence) at--;
        return this with { LatestDeadlineMs = Math.Max(LatestDeadlineMs, done.DeadlineMs), Results = Results.Insert(at, done) };
    }

    /// <summary>Returns the session with missing deadlines set to a time.</summary>
    public ControllerSession EndBy(long deadlineMs)
    {
        ImmutableArray<SessionResult>.Builder results = Results.ToBuilder();
        long latest = deadlineMs;
        for (int i = 0; i < results.Count; i++)
        {
            if (results[i].DeadlineMs == NoDeadline) results[i] = results[i] with { DeadlineMs = deadlineMs };
            latest = Math.Max(latest, results[i].DeadlineMs);
        }

        return this with { LatestDeadlineMs = latest, Results = results.ToImmutable() };
    }

    /// <summary>Returns the session without results whose deadline is before a time.</summary>
    public ControllerSession Sweep(long cutoffMs)
    {
        foreach (SessionResult done in Results)
        {
            if (done.DeadlineMs < cutoffMs) return this with { Results = Results.RemoveAll(old => old.DeadlineMs < cutoffMs) };
        }

        return this;
    }
}

/// <summary>The result of an executed command, kept for retries.</summary>
/// <param name="Sequence">The command's sequence number.</param>
/// <param name="DeadlineMs">Its deadline; <see cref="ControllerSession.NoDeadline"/> if it has none.</param>
/// <param name="Result">The answer.</param>
internal readonly record struct SessionResult(long Sequence, long DeadlineMs, ControllerResult Result);

using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorleans.Chaos;

/// <summary>Clients schedule numbered events. A planner commits each number with its event, and a bell books the arrival.</summary>
internal sealed class Deadlines(Api api, Log log) : Workload("deadlines", log)
{
    private const int OfAPlanner = 50, LongestSeconds = 30;

    // Clocks that differ by less count as right. The smallest jump of a clock is twice as large.
    private const int ToleranceSeconds = 5;
    private readonly ConcurrentQueue<long> _acknowledged = [];
    private long _last;

    /// <summary>Each acknowledged number is scheduled, and exactly the scheduled ones ring once. An early one rings negated.</summary>
    public static IEnumerable<string> Check(IEnumerable<long> acknowledged, long[] scheduled, long[] rung)
    {
        long[] arrived = [.. rung.Select(Math.Abs)];
        foreach (long number in rung.Where(static number => number < 0)) yield return $"{-number} has arrived early";
        foreach (long number in acknowledged.Except(scheduled)) yield return $"{number} was acknowledged, but is not stored";
        foreach (long number in scheduled.Except(arrived)) yield return $"{number} was skipped";
        foreach (long number in arrived.Except(scheduled)) yield return $"{number} has arrived without its sender's change";
        foreach ((long number, int count) in arrived.CountBy(static number => number).Where(static one => one.Value > 1))
            yield return $"{number} has taken effect {count} times";
    }

    /// <inheritdoc/>
    public override Task StepAsync(int client)
    {
        // The first deadline is the latest, so that even the shortest run can find an early event.
        double share = Acknowledged == 0 ? 1 : Random.Shared.NextDouble();
        return ScheduleAsync([DateTimeOffset.UtcNow.AddSeconds(share * LongestSeconds)]);
    }

    /// <summary>Schedules events in one write.</summary>
    /// <returns>Whether it was acknowledged.</returns>
    public async Task<bool> ScheduleAsync(DateTimeOffset[] times)
    {
        Deadline[] all = Array.ConvertAll(times, at => new Deadline(Interlocked.Increment(ref _last), at, EarliestTimestampOf(at)));
        if (!await api.TryAsync<bool>($"/deadlines/planner-{all[0].Number / OfAPlanner}", all)) return false;
        foreach (Deadline deadline in all)
        {
            _acknowledged.Enqueue(deadline.Number);
            Acknowledge();
        }

        return true;
    }

    /// <inheritdoc/>
    public override async Task CheckAsync()
    {
        long[] scheduled = [], rung = [];
        await api.WaitAsync(async () =>
        {
            // In this order, no bell can be ahead of its planner.
            rung = await ReadAsync("bell");
            scheduled = await ReadAsync("planner");
            return !scheduled.Except(rung.Select(Math.Abs)).Any();
        });
        Report(Check(_acknowledged, scheduled, rung));
    }

    private static long EarliestTimestampOf(DateTimeOffset at) =>
        Stopwatch.GetTimestamp() + (long)(((at - DateTimeOffset.UtcNow).TotalSeconds - ToleranceSeconds) * Stopwatch.Frequency);

    private async Task<long[]> ReadAsync(string type) =>
        [.. (await api.AskAsync<Dictionary<string, long[]>>($"/stored/{type}")).Values.SelectMany(static numbers => numbers)];

    private sealed record Deadline(long Number, DateTimeOffset At, long NotBefore);
}

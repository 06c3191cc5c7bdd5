using System.Globalization;
using Microsoft.Extensions.Logging;

namespace Quorleans;

/// <summary>
/// The calendar time on which a majority of the nodes' clocks agrees. It equals this machine's clock while that is right. Otherwise it
/// counts on from the last agreement by the monotonic clock, so a jump of this machine's clock never shows. Thread-safe.
/// </summary>
/// <remarks>
/// Code that deletes by the calendar compares a stamp from <see cref="ClusterTime.GetLatestNow"/> with
/// <see cref="ClusterTime.GetAgreedNow"/>. Both err on the side of keeping the data.
/// </remarks>
internal sealed partial class ClusterClock : TimeProvider, IDisposable
{
    /// <summary>The largest difference between clocks that agree. A reading of a peer's clock may be wrong by two seconds.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10), PauseInDoubt = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1), Validity = TimeSpan.FromMinutes(1);
    private readonly TaskCompletionSource _compared = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly INodeClocks _nodes;
    private readonly TimeProvider _machine;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _loop;
    private readonly RepeatedProblem _problem;
    private volatile Comparison? _last;
    private long? _inDoubtSince;

    /// <summary>Creates the clock. It shows the machine's time until its first comparison.</summary>
    /// <param name="nodes">Reads the nodes' clocks.</param>
    /// <param name="machine">This machine's clock.</param>
    /// <param name="logger">Receives the disagreements.</param>
    public ClusterClock(INodeClocks nodes, TimeProvider machine, ILogger logger)
    {
        (_nodes, _machine, _logger) = (nodes, machine, logger);
        _loop = new BackgroundLoop("the comparison of the clocks", CompareAsync, machine, logger);
        _problem = new RepeatedProblem(leastGap: TimeSpan.FromMinutes(1), machine);
    }

    /// <inheritdoc/>
    public override long TimestampFrequency => _machine.TimestampFrequency;

    /// <summary>Begins to compare the clocks: periodically, and at once when this machine's clock jumps. Call it once.</summary>
    /// <returns>The end of the first comparison, with or without an agreement.</returns>
    public Task StartAsync(CancellationToken stopping = default) => Task.WhenAny(_loop.RunAsync(host: null, stopping), _compared.Task);

    /// <inheritdoc/>
    public void Dispose() => _ = _loop.StopAsync();

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => Read().Now;

    /// <inheritdoc/>
    public override long GetTimestamp() => _machine.GetTimestamp();

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _machine.CreateTimer(callback, state, dueTime, period);

    /// <summary>Returns the time, whether a majority agrees on it, and the latest time that may be the right one.</summary>
    public (DateTimeOffset Now, bool IsAgreed, DateTimeOffset Latest) Read()
    {
        DateTimeOffset own = _machine.GetUtcNow();
        if (_last is not { } last) return (own, false, own);
        TimeSpan elapsed = _machine.GetElapsedTime(last.Timestamp);
        DateTimeOffset counted = last.Time + elapsed ?? own, now = AreClose(own, counted) ? own : counted;
        // The others may have jumped, too, or this machine was suspended.
        bool hasJumped = !AreClose(own, last.Own + elapsed);
        if (hasJumped) _loop.Wake();
        return last.IsAgreed && !hasJumped && elapsed < Validity
            ? (now, true, now)
            : (now, false, Max(Max(now, own), last.Latest + elapsed));
    }

    /// <summary>Asks the nodes for their times.</summary>
    /// <returns>The pause before the next comparison.</returns>
    public async Task<TimeSpan> CompareAsync(CancellationToken stopping)
    {
        IReadOnlyList<string> nodes = await _nodes.ListAsync(stopping).ConfigureAwait(false);
        DateTimeOffset own = _machine.GetUtcNow();
        long start = _machine.GetTimestamp();
        Dictionary<string, DateTimeOffset> clocks = [];
        DateTimeOffset? agreed = nodes.Count == 0 ? own : await AskAllAsync(nodes, clocks, start, stopping).ConfigureAwait(false);

        // Readings are coarse. This machine's clock or the last agreement is more exact, and keeps the time steady.
        DateTimeOffset? counted = _last is { } last ? last.Time + _machine.GetElapsedTime(last.Timestamp, start) : null;
        DateTimeOffset? time = agreed is not { } found ? counted
            : AreClose(found, own) ? own
            : counted is { } kept && AreClose(found, kept) ? kept : found;
        _last = new Comparison(start, own, time, agreed is not null, clocks.Values.Append(own).Max());
        _compared.TrySetResult();
        _inDoubtSince = agreed is null ? _inDoubtSince ?? start : null;

        if (counted - time is { } step && step.Duration() > Tolerance) LogStep(_logger, Seconds(-step));
        if (agreed is not null && time != own)
        {
            if (_problem.IsDue("own")) LogWrongClock(_logger, Seconds(own - time!.Value));
        }
        else if (agreed is null && clocks.Count > 1 && !AreClose(clocks.Values.Min(), clocks.Values.Max()))
        {
            if (_problem.IsDue("all")) LogNoMajority(_logger, string.Join(", ", clocks.Select(Describe).Order(StringComparer.Ordinal)));
        }
        else if (_inDoubtSince is { } since && _machine.GetElapsedTime(since) >= Validity)
        {
            // Shorter silences are part of every start.
            if (_problem.IsDue("few")) LogTooFew(_logger, string.Join(", ", nodes.Except(clocks.Keys)));
        }
        else
        {
            _problem.End();
        }

        // NTP corrects the machines one after the other.
        return agreed is not null && time == own ? Pause : PauseInDoubt;
    }

    private static bool AreClose(DateTimeOffset one, DateTimeOffset other) => (one - other).Duration() <= Tolerance;

    private static long Seconds(TimeSpan time) => (long)Math.Round(time.TotalSeconds);

    private static DateTimeOffset Max(DateTimeOffset one, DateTimeOffset other) => one > other ? one : other;

    private static string Describe(KeyValuePair<string, DateTimeOffset> clock) =>
        string.Create(CultureInfo.InvariantCulture, $"{clock.Key} has {clock.Value:u}");

    private async Task<DateTimeOffset?> AskAllAsync(
        IReadOnlyList<string> nodes, Dictionary<string, DateTimeOffset> clocks, long start, CancellationToken stopping)
    {
        await foreach (var answer in Task.WhenEach(nodes.Select(node => AskAsync(node, start, stopping))).ConfigureAwait(false))
        {
            if (await answer.ConfigureAwait(false) is not (string node, DateTimeOffset time)) continue;
            clocks[node] = time;
            if (Find(nodes.Count) is { } agreed) return agreed;
        }

        // Two nodes with the same wrong time are no majority of five. So a silent node counts until it has departed.
        if (clocks.Count == nodes.Count || clocks.Count == 0) return null;
        IReadOnlyList<string> departed = await _nodes.ListDepartedAsync(stopping).ConfigureAwait(false);
        return Find(nodes.Count(node => clocks.ContainsKey(node) || !departed.Contains(node)));

        DateTimeOffset? Find(int voters) =>
            ClockQuorum.Find(clocks.Values.Select(static time => time.UtcTicks), voters, Tolerance.Ticks) is { } ticks
                ? new DateTimeOffset(ticks, TimeSpan.Zero)
                : null;
    }

    // Returns the node's time at the start of the comparison.
    private async Task<(string Node, DateTimeOffset? Time)> AskAsync(string node, long start, CancellationToken stopping)
    {
        try
        {
            DateTimeOffset time = await _nodes.ReadAsync(node, AnswerTimeout, stopping).ConfigureAwait(false);
            TimeSpan roundTrip = _machine.GetElapsedTime(start);
            // A pause of this process would shift all readings alike, and they would agree on a wrong time.
            return (node, roundTrip <= 2 * AnswerTimeout ? time - (roundTrip / 2) : null);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return (node, null);
        }
    }

    [LoggerMessage(9360, LogLevel.Warning, "The clock of this machine differs from those of most nodes by {Seconds} s. Expiry, "
        + "retention and reminders use the time of those nodes. Let NTP set this clock.")]
    private static partial void LogWrongClock(ILogger logger, long seconds);

    [LoggerMessage(9361, LogLevel.Warning, "No majority of the nodes agrees on the time: {Clocks}. Nothing is deleted by its age "
        + "meanwhile. Let NTP set the clocks, and start the nodes that are down.")]
    private static partial void LogNoMajority(ILogger logger, string clocks);

    [LoggerMessage(9620, LogLevel.Warning, "Too few nodes answer to agree on the time; silent are {Nodes}. Nothing is deleted by its age "
        + "meanwhile. Start these nodes, or remove them.")]
    private static partial void LogTooFew(ILogger logger, string nodes);

    [LoggerMessage(9362, LogLevel.Warning, "The clocks of most nodes have jumped by {Seconds} s. The store follows them.")]
    private static partial void LogStep(ILogger logger, long seconds);

    /// <summary>The result of a comparison. All times are those at its start.</summary>
    /// <param name="Timestamp">Its start, by the monotonic clock.</param>
    /// <param name="Own">This machine's time.</param>
    /// <param name="Time">The time by this agreement, or else by the last one; null if there never was one.</param>
    /// <param name="IsAgreed">Whether a majority has agreed.</param>
    /// <param name="Latest">The time of the clock that is furthest ahead.</param>
    private sealed record Comparison(long Timestamp, DateTimeOffset Own, DateTimeOffset? Time, bool IsAgreed, DateTimeOffset Latest);
}

namespace Quorleans;

/// <summary>
/// A clock for Orleans' timers that is never set back. They wait until a date, so they would pause for as long as a clock goes back.
/// This one equals the calendar until that goes back, and then runs on with a <see cref="Lead"/>. Thread-safe.
/// </summary>
/// <param name="calendar">The clock to follow.</param>
internal sealed class ForwardClock(TimeProvider calendar) : TimeProvider
{
    // Small steps of the calendar must not add up to a lead.
    private static readonly TimeSpan MarkInterval = TimeSpan.FromSeconds(1);
    private volatile Mark? _mark;

    /// <summary>The time by which this clock is ahead of the calendar. A later step forwards takes it back.</summary>
    public TimeSpan Lead => Read().Lead;

    /// <inheritdoc/>
    public override long TimestampFrequency => calendar.TimestampFrequency;

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => Read().Now;

    /// <inheritdoc/>
    public override long GetTimestamp() => calendar.GetTimestamp();

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        calendar.CreateTimer(callback, state, dueTime, period);

    private (DateTimeOffset Now, TimeSpan Lead) Read()
    {
        // In this order, a pause between the two readings causes a lead that the next call takes back.
        DateTimeOffset date = calendar.GetUtcNow();
        long timestamp = calendar.GetTimestamp();
        TimeSpan lead = TimeSpan.Zero;
        if (_mark is { } mark)
        {
            TimeSpan elapsed = calendar.GetElapsedTime(mark.Timestamp, timestamp), needed = mark.Now + elapsed - date;
            lead = mark.Lead;
            if ((needed - lead).Duration() > ClusterClock.Tolerance) lead = needed > ClusterClock.Tolerance ? needed : TimeSpan.Zero;
            else if (elapsed < MarkInterval) return (date + lead, lead);
        }

        _mark = new Mark(timestamp, date + lead, lead);
        return (date + lead, lead);
    }

    private sealed record Mark(long Timestamp, DateTimeOffset Now, TimeSpan Lead);
}

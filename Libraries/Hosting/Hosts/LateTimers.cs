namespace Quorleans.Hosting;

/// <summary>
/// A clock with timers that are never early. The runtime's timers count by a coarse clock and may fire some milliseconds too soon.
/// Orleans' periodic work then waits for the rest in several short steps, each of which wakes two threads.
/// </summary>
/// <param name="timers">Has the time, and creates the timers.</param>
internal sealed class LateTimers(TimeProvider timers) : TimeProvider
{
    // The coarse clock advances every 4 ms on most systems, and every 10 ms on some.
    private static readonly TimeSpan Slack = TimeSpan.FromMilliseconds(11);

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => timers.GetUtcNow();

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        timers.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime + Slack : dueTime, period);
}

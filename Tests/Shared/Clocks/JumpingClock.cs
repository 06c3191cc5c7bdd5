namespace Quorleans.Tests.Shared;

/// <summary>A machine's clock whose date can be set, while its timers and its monotonic clock stay right.</summary>
internal sealed class JumpingClock(TimeProvider right) : TimeProvider
{
    public TimeSpan Error { get; set; }

    public override long TimestampFrequency => right.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => right.GetUtcNow() + Error;

    public override long GetTimestamp() => right.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        right.CreateTimer(callback, state, dueTime, period);
}

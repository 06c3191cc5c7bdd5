namespace Quorleans.Client.Tests.Fakes;

/// <summary>A clock whose elapsed times do not depend on the machine. Dates and timers are the system's.</summary>
/// <param name="step">The time that each look at the clock takes.</param>
internal sealed class PacedTime(TimeSpan step) : TimeProvider
{
    private long _now;

    /// <summary>No time elapses, so a command shows no progress, however busy the machine is.</summary>
    public static PacedTime Still { get; } = new(TimeSpan.Zero);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Add(ref _now, step.Ticks);
}

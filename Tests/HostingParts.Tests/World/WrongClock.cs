namespace Quorleans.HostingParts.Tests.World;

/// <summary>The clock of a machine that is ahead by <paramref name="error"/>.</summary>
internal sealed class WrongClock(TimeSpan error) : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + error;
}

namespace Quorleans.Tests.Shared;

/// <summary>
/// How much the costly tests try. With <c>QUORLEANS_THOROUGH=slow</c>, as in CI, all run, but with a sixth of their seeds.
/// </summary>
internal static class Depth
{
    private static readonly string Setting = Environment.GetEnvironmentVariable("QUORLEANS_THOROUGH") ?? "";

    /// <summary>Whether the tests with <see cref="SlowAttribute"/> run.</summary>
    public static bool RunsSlowTests => Setting != "";

    /// <summary>Whether the random tests try all their seeds.</summary>
    public static bool IsThorough => Setting is not ("" or "slow");

    /// <summary>Returns the number for this run.</summary>
    /// <param name="thorough">The number for a thorough run.</param>
    public static int Of(int thorough) => IsThorough ? thorough : (thorough + 5) / 6;
}

namespace Quorleans.Tests.Shared;

/// <summary>How many seeds and random samples the costly tests try: all of them if <c>QUORLEANS_THOROUGH</c> is set, as in CI, and otherwise a sixth.</summary>
internal static class Depth
{
    /// <summary>Whether the tests try all of them.</summary>
    public static bool IsThorough { get; } = !string.IsNullOrEmpty(Environment.GetEnvironmentVariable("QUORLEANS_THOROUGH"));

    /// <summary>Returns the number for this run.</summary>
    /// <param name="thorough">The number for a thorough run.</param>
    public static int Of(int thorough) => IsThorough ? thorough : (thorough + 5) / 6;
}

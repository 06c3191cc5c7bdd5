namespace Quorleans.Tests.Shared;

/// <summary>Timeouts on a stalled machine make no healthy start. Timeouts that the program causes come back in each attempt.</summary>
internal static class StalledStart
{
    /// <summary>The starts that a test of the log may make. The last one counts, whatever it logs.</summary>
    public const int Attempts = 8;

    // The last two are both ends of a connection whose handshake has exceeded its two seconds.
    private static readonly string[] Timeouts =
        ["response for probe", "TimeoutException", "did not end within", "timed out after", "Connection terminated prematurely"];

    /// <summary>Whether a log has a timeout.</summary>
    public static bool HasTimeouts(string log) => Array.Exists(Timeouts, text => log.Contains(text, StringComparison.Ordinal));
}

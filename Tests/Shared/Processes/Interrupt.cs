using System.Globalization;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>Lets children hear SIGINT and SIGHUP. They would inherit that a shell's background job, or nohup, ignores them.</summary>
internal static class Interrupt
{
    private const ulong HangupAndInterrupt = 0b11;
    private const string Field = "SigIgn:";

    /// <summary>The command that starts a program with the default actions for both signals.</summary>
    public static (string Program, IEnumerable<string> Arguments) Hears(string program, IEnumerable<string> arguments) =>
        IsIgnored() ? ("env", ["--default-signal=HUP,INT", program, .. arguments]) : (program, arguments);

    private static bool IsIgnored()
    {
        if (!OperatingSystem.IsLinux()) return false;
        string line = File.ReadLines("/proc/self/status").First(static line => line.StartsWith(Field, StringComparison.Ordinal));
        ulong ignored = ulong.Parse(line.AsSpan(Field.Length).Trim(), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return (ignored & HangupAndInterrupt) != 0;
    }
}

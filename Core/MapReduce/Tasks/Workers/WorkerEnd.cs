using System.Globalization;

namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>Describes how a process ended unexpectedly.</summary>
internal static class WorkerEnd
{
    private const int SignalBase = 128;
    private const int MostSignal = 64;

    /// <param name="status">The exit status; from 128 on, the process was ended by a signal.</param>
    /// <param name="lastWords">Its last output.</param>
    /// <param name="key">Its limits.</param>
    /// <param name="wasReady">Whether it had accepted orders.</param>
    public static string Describe(int status, IReadOnlyList<string> lastWords, WorkerKey key, bool wasReady)
    {
        string what = Cause(status, lastWords.Count > 0 ? lastWords[0] : "", key, wasReady);
        return lastWords.Count == 0 ? what : $"{what}; it last said: {string.Join(" | ", lastWords.Select(static line => line.Trim()))}";
    }

    /// <summary>Whether the process ended by a signal that others send, and that no fault of its own code raises.</summary>
    public static bool WasKilled(int status) => Signals.SignalName(status - SignalBase) is "SIGKILL" or "SIGTERM" or "SIGINT" or "SIGHUP";

    /// <summary>The end of a mapper's or reducer's program.</summary>
    public static string OfProgram(int status)
    {
        string exited = string.Create(CultureInfo.InvariantCulture, $"exited with status {status}");
        return WasKilled(status) ? $"{exited}: it was killed ({Signals.SignalName(status - SignalBase)})" : exited;
    }

    /// <summary>The managed heap was full.</summary>
    public static string OutOfMemory(long limitBytes, string where) =>
        string.Create(CultureInfo.InvariantCulture,
            $"out of memory: limit {limitBytes >> 20} MB{where}; less --memory, shorter records or less kept in user code help");

    private static string Cause(int status, string firstWords, WorkerKey key, bool wasReady)
    {
        int signal = status - SignalBase;
        if (WasKilled(status)) return $"the worker was killed ({Signals.SignalName(signal)})";
        bool bySignal = signal is > 0 and <= MostSignal;
        string ended = bySignal
            ? string.Create(CultureInfo.InvariantCulture, $"ended by signal {signal} ({Signals.SignalName(signal)})")
            : string.Create(CultureInfo.InvariantCulture, $"exited with status {status}");
        if (!wasReady) return $"the worker's process did not begin: it {ended}";
        if (bySignal && firstWords.StartsWith("Stack overflow.", StringComparison.Ordinal)) return $"stack overflow: the process {ended}";
        if (bySignal && firstWords.StartsWith("Out of memory.", StringComparison.Ordinal)) return OutOfMemory(key.HeapLimitBytes, "");
        return $"user code ended the process: it {ended}";
    }
}

using System.Diagnostics;
using System.Globalization;

namespace Quorleans.Tests.Shared.Capacity;

/// <summary>The resources that a process has used so far.</summary>
/// <param name="Processor">Its processor time.</param>
/// <param name="ResidentBytes">Its resident memory.</param>
/// <param name="PeakResidentBytes">The most resident memory that it has had.</param>
/// <param name="WrittenBytes">The bytes that it has made the system write to disks; 0 where the system does not say.</param>
internal readonly record struct ProcessUse(TimeSpan Processor, long ResidentBytes, long PeakResidentBytes, long WrittenBytes)
{
    private const string Written = "write_bytes:";

    public static ProcessUse Of(int id)
    {
        using Process process = Process.GetProcessById(id);
        string io = FormattableString.Invariant($"/proc/{id}/io");
        string? line = File.Exists(io)
            ? File.ReadLines(io).FirstOrDefault(static one => one.StartsWith(Written, StringComparison.Ordinal))
            : null;
        long written = line is null ? 0 : long.Parse(line.AsSpan(Written.Length), CultureInfo.InvariantCulture);
        return new ProcessUse(process.TotalProcessorTime, process.WorkingSet64, process.PeakWorkingSet64, written);
    }

    /// <summary>The environment of a process whose heap is limited.</summary>
    public static IReadOnlyDictionary<string, string> HeapLimit(long bytes) =>
        new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = bytes.ToString("x", CultureInfo.InvariantCulture) };
}

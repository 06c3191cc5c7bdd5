using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Quorleans.Raft.Node;

/// <summary>
/// A monotonic clock that also counts while the machine is suspended. <see cref="Stopwatch"/> does that on Windows only. Elsewhere a leader
/// would wake up with a lease that has long expired.
/// </summary>
internal static partial class BootClock
{
    private const int LinuxBootTime = 7, MacMonotonicRaw = 4;

    /// <exception cref="PlatformNotSupportedException">This system has no such clock.</exception>
    internal static TimeSpan Now()
    {
        if (OperatingSystem.IsWindows()) return Stopwatch.GetElapsedTime(0);
        Span<nint> time = stackalloc nint[2];
        int? clock = OperatingSystem.IsLinux() ? LinuxBootTime : OperatingSystem.IsMacOS() ? MacMonotonicRaw : null;
        return clock is { } id && GetTime(id, time) == 0
            ? TimeSpan.FromTicks((time[0] * TimeSpan.TicksPerSecond) + (time[1] / TimeSpan.NanosecondsPerTick))
            : throw new PlatformNotSupportedException("LeaseReads needs a clock that counts while the machine is suspended. Turn it off.");
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, Span<nint> time);
}

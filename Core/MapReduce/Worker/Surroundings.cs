using System.Globalization;
using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Worker;

/// <summary>Adapts this process to the silo that started it.</summary>
internal static partial class Surroundings
{
    private const int ParentDeathSignal = 1;
    private const int Kill = 9;
    private const int CoreSize = 4;
    private const int PriorityOfProcess = 0;
    private const int Niceness = 10;
    private const string OutOfMemoryScore = "/proc/self/oom_score_adj";

    /// <summary>Applies all settings, and ignores those that the system refuses.</summary>
    /// <param name="parent">The silo's process. If it has ended meanwhile, this process ends.</param>
    public static void Enter(int parent)
    {
        if (!OperatingSystem.IsLinux()) return;

        // A separate session: Ctrl-C in the silo's terminal does not affect it, and its process group can be ended as a whole.
        _ = NewSession();
        _ = Control(ParentDeathSignal, Kill, 0, 0, 0);
        if (Parent() != parent) Exit(1);
        Limit none = default;
        _ = SetLimit(CoreSize, in none);

        // A priority belongs to a thread on Linux; threads that begin later take it from the one that starts them.
        foreach (string thread in Directory.EnumerateDirectories("/proc/self/task"))
            _ = SetPriority(PriorityOfProcess, int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture), Niceness);
        try
        {
            // If the machine runs out of memory, the system ends user code before replicas.
            File.WriteAllText(OutOfMemoryScore, "1000");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Some containers forbid it.
        }
    }

    /// <summary>Ends the process at once, without running user code's handlers.</summary>
    public static void End()
    {
        if (!OperatingSystem.IsWindows()) Exit(0);
        System.Diagnostics.Process.GetCurrentProcess().Kill();
    }

    [LibraryImport("libc", EntryPoint = "setsid")]
    private static partial int NewSession();

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int Control(int option, nuint a, nuint b, nuint c, nuint d);

    [LibraryImport("libc", EntryPoint = "getppid")]
    private static partial int Parent();

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void Exit(int status);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int resource, in Limit limit);

    [LibraryImport("libc", EntryPoint = "setpriority")]
    private static partial int SetPriority(int which, int who, int value);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct Limit
    {
        public readonly ulong Soft;
        public readonly ulong Hard;
    }
}

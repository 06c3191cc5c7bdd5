using System.Runtime.CompilerServices;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>Sets how the processes that tests start compile their code. They live for seconds, so their start matters most.</summary>
internal static class QuickStart
{
    [ModuleInitializer]
    internal static void Choose()
    {
        // Profiles for later optimization cost a tenth of a start.
        Environment.SetEnvironmentVariable("DOTNET_TieredPGO", "0");
#if DEBUG
        // So does the protection of compiled code against writes. Benchmarks are Release builds, and measure the silo as users run it.
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");
        // Recompiling hot methods takes a sixth of such a process's CPU time. Delay it by 2,000 ms; the value is hexadecimal.
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountingDelayMs", "7D0");
#endif
    }
}

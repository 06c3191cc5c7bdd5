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

        // Benchmarks and the other programs with this file run the silo as users do.
        if (!typeof(QuickStart).Assembly.GetName().Name!.EndsWith(".Tests", StringComparison.Ordinal)) return;

        // The protection of compiled code against writes costs another tenth.
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");
        // Recompiling hot methods takes a sixth of such a process's CPU time. Delay it by 2,000 ms; the value is hexadecimal.
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountingDelayMs", "7D0");
    }
}

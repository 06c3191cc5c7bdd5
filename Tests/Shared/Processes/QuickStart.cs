using System.Runtime.CompilerServices;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>Sets how the processes that tests start compile their code. They live for seconds, so their start matters most.</summary>
internal static class QuickStart
{
    // Profiles for later optimization cost a tenth of a start. So does the protection of compiled code against writes.
    [ModuleInitializer]
    internal static void Choose()
    {
        Environment.SetEnvironmentVariable("DOTNET_TieredPGO", "0");
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");
    }
}

using System.Runtime.CompilerServices;

namespace Quorleans.Archive;

internal static class Tasks
{
    /// <summary>Waits for a task, and ignores its error. It keeps the caller's context, so a simulation stays on its thread.</summary>
    public static ConfiguredTaskAwaitable IgnoreError(this Task task) =>
        task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
}

namespace Quorleans.Clerk;

/// <summary>Recognizes callers that are grains.</summary>
/// <remarks>
/// A response completes a Clerk's task on a socket's thread or for a whole batch, so the caller's code must continue elsewhere. A grain
/// needs its own scheduler anyway. Code that awaits with <c>ConfigureAwait(GrainScheduler.IsCurrent)</c> goes there directly, without a
/// work item of the pool in between. All other callers continue on the pool, because they may block their own context.
/// </remarks>
internal static class GrainScheduler
{
    /// <summary>Whether this code runs in a turn of a grain. Orleans' scheduler is an internal type.</summary>
    public static bool IsCurrent =>
        TaskScheduler.Current is var current && current != TaskScheduler.Default
        && current.GetType().Namespace == "Orleans.Runtime.Scheduler" && SynchronizationContext.Current is null;

    /// <summary>Begins an operation on this thread, and lets it continue on the pool, because the grain may block on it.</summary>
    public static Task Avoid(Func<Task> begin)
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(outer ?? new SynchronizationContext());
        try
        {
            return begin();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }
}

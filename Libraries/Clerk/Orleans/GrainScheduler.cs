namespace Quorleans.Clerk;

/// <summary>Recognizes callers that are grains.</summary>
internal static class GrainScheduler
{
    /// <summary>Whether this code runs in a turn of a grain. Orleans' scheduler is an internal type.</summary>
    public static bool IsCurrent =>
        TaskScheduler.Current is var current && current != TaskScheduler.Default
        && current.GetType() == OrleansPrivates.Scheduler.Found;
}

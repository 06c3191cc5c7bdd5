namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>The attempts for which a worker can be used. Another job, and other limits, need another process.</summary>
/// <param name="Job">The job's id.</param>
/// <param name="Application">The assembly.</param>
/// <param name="HeapLimitBytes">The limit for managed memory.</param>
/// <param name="ResidentLimitBytes">The limit for all memory.</param>
internal sealed record WorkerKey(string Job, string Application, long HeapLimitBytes, long ResidentLimitBytes);

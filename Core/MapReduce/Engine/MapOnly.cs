namespace Quorleans.MapReduce.Engine;

/// <summary>
/// The rules of jobs with 0 reducers. Each map task writes one unsorted run. Copy tasks take the place of reduce tasks and turn these
/// runs into output files, so retries, fencing and publication are those of any job.
/// </summary>
internal static class MapOnly
{
    /// <summary>The only partition of an unsorted run.</summary>
    public const int Partition = 0;

    // The order of each copy task lists all map outputs, so one copy task for each of many map tasks would have a quadratic cost.
    private const int MostCopyTasks = 100;

    /// <summary>The number of copy tasks and output files. An empty input has one empty file.</summary>
    public static int CopyTasks(int maps) => Math.Clamp(maps, 1, MostCopyTasks);

    /// <summary>The outputs of the consecutive map tasks that a copy task writes to its file.</summary>
    public static T[] ShareOf<T>(IReadOnlyList<T> maps, int task, int tasks) =>
        [.. maps.Take(Start(maps.Count, task, tasks)..Start(maps.Count, task + 1, tasks))];

    /// <summary>The reason why a chain of jobs cannot run; null if it can.</summary>
    /// <param name="jobs">The jobs.</param>
    /// <param name="reducers">The user's number of reducers.</param>
    public static string? Problem(IReadOnlyList<JobDefinition> jobs, int reducers)
    {
        for (int i = 0; i < jobs.Count; i++)
        {
            JobDefinition job = jobs[i];
            if ((job.Reducers ?? reducers) != 0) continue;
            string? reason = job switch
            {
                { Aggregation: not null } => "it combines the numbers of each key",
                { NeedsReducersBecause: { } given } => given,
                { Reducers: null, Reducer: not null } when i < jobs.Count - 1 => "the next job reads the output of its reducer",
                _ => null,
            };
            string setting = job.Reducers is null ? "--reducers" : "JobDefinition.Reducers";
            if (reason is not null) return $"the job {job.Name} cannot run with 0 reducers, because {reason}; set {setting} to 1 or more";
        }

        return null;
    }

    private static int Start(int maps, int task, int tasks) => (int)((long)maps * task / tasks);
}

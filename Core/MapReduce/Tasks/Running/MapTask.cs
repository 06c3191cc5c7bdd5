using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Maps a split to sorted runs in the attempt's folder, with an index beside them.</summary>
internal static class MapTask
{
    private const int MostPlaces = 10;
    private const int MostPlaceChars = 500;

    public static TaskOutcome Run(
        TaskOrder order, MapOrder map, JobCode code, AttemptEnvironment environment, TaskProgress progress, IRecordWatch? watch, CancellationToken cancellation)
    {
        JobSpec spec = order.Spec;
        StepPlan plan = code.ReadPlan(map.PlanFile);
        JobDefinition definition = code.DefinitionOf(plan);
        InputSplit split = plan.Splits[order.Task.Index];
        BadRecords badRecords = new(spec.MaxBadRecords);
        JobProgress engine = new();
        engine.Begin(plan.Name, split.Bytes, 1, plan.Reducers);
        progress.Follow(() =>
        {
            JobReport report = engine.Report;
            return new AttemptProgress(order.Key, report.MappedBytes, report.Records, split.Bytes == 0 ? 0 : Math.Min(1, (double)report.MappedBytes / split.Bytes), engine.Status);
        });
        MapSettings settings = new()
        {
            Definition = definition,
            IsFirst = plan.Step == 0,
            Arguments = code.Arguments,
            Partitions = plan.IsMapOnly ? 0 : plan.Reducers,
            Partitioner = plan.PartitionerOf(definition),
            MemoryBytes = spec.MemoryBytes,
            MaxRecordBytes = spec.MaxRecordBytes,
            BadRecords = badRecords,
            Skip = map.Skip.Count == 0 ? null : map.Skip.ToHashSet(),
            Watch = watch,
            RunMemory = map.MayStayInMemory && environment.IsInTracker && RunMemory.Shared.IsFor(plan.InputBytes, spec.MemoryBytes) ? RunMemory.Shared : null,
        };
        MapResult result = new MapAttempt(settings, new WorkFiles(environment.Folder), engine).Run(split, cancellation);
        string index = Path.Combine(environment.Folder, RunIndex.FileName);
        if (result.Runs.Any(static run => run.Held is not null)) HeldOutputs.Shared.Add(index, result.Runs);
        else RunIndex.Write(index, result.Runs);
        return new TaskOutcome
        {
            Key = order.Key,
            Map = new MapOutcome(
                index, split.Bytes, result.Records, result.Pairs, result.Runs.Sum(static run => run.Bytes), badRecords.Count,
                [.. badRecords.Places.Take(MostPlaces).Select(static place => Text.Cut(place, MostPlaceChars))]),
            Counters = [.. result.Counters.OrderBy(static counter => counter.Key, StringComparer.Ordinal)],
        };
    }
}

using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Gathers one partition of all map outputs and reduces it to an output file in the job's staging folder.</summary>
internal static class ReduceTask
{
    /// <summary>The estimated share of an attempt's time for fetching from other machines.</summary>
    private const double FetchShare = 0.3;

    public static TaskOutcome Run(
        TaskOrder order, ReduceOrder reduce, JobCode code, AttemptEnvironment environment, TaskProgress progress, MapOutputFetcher fetcher, IRecordWatch? watch,
        CancellationToken cancellation)
    {
        JobSpec spec = order.Spec;
        StepPlan plan = code.ReadPlan(reduce.PlanFile);
        int partition = plan.IsMapOnly ? MapOnly.Partition : order.Task.Index;
        IReadOnlyList<MapOutput> maps = plan.IsMapOnly ? MapOnly.ShareOf(reduce.Maps, order.Task.Index, plan.Reducers) : reduce.Maps;
        WorkFiles files = new(environment.Folder);
        JobProgress engine = new();
        engine.Begin(plan.Name, 0, 0, 1);
        int partitions = plan.IsMapOnly ? 1 : plan.Reducers;
        long remote = maps.Where(map => map.Machine != environment.Machine).Sum(static map => map.Bytes) / partitions;
        long fetched = 0;
        progress.Follow(() =>
        {
            JobReport report = engine.Report;
            return new AttemptProgress(order.Key, report.OutputBytes, report.ReducedPairs, FractionOf(report.Reduced, remote, Volatile.Read(ref fetched)), engine.Status);
        });
        ReduceInputs inputs = ReduceInputs.Collect(
            maps, partition, order.Secret, environment, fetcher, files, bytes => Interlocked.Add(ref fetched, bytes), cancellation);
        engine.SetPairs(inputs.Runs.Sum(run => run.Segments[partition].Pairs));
        ReduceSettings settings = new()
        {
            Definition = code.DefinitionOf(plan), Arguments = code.Arguments, MemoryBytes = spec.MemoryBytes,
            // This includes intermediate steps. A job continues after a power failure and must not read incomplete files.
            Durable = spec.Durable,
            Watch = watch,
            Compression = order.Task.Step == code.Steps.Count - 1 ? OutputCompressions.Of(spec) : OutputCompression.None,
        };
        string path = JobPaths.Reduce(spec, order.Task.Step, order.Task.Index, order.Attempt);
        try
        {
            ReduceAttempt attempt = new(settings, files, engine);
            ReduceResult result =
                plan.IsMapOnly ? attempt.Copy(inputs.Runs, path, cancellation) : attempt.Run(partition, inputs.Runs, path, cancellation);
            JobReport report = engine.Report;
            return new TaskOutcome
            {
                Key = order.Key,
                Reduce = new ReduceOutcome(path, result.Groups, result.Records, result.Bytes, report.SpilledBytes, report.ReducedPairs),
                Counters = [.. result.Counters.OrderBy(static counter => counter.Key, StringComparer.Ordinal)],
            };
        }
        catch (MapReduceException e) when (e.Run is { } run && inputs.TryFindOwner(run, out MapOutput? owner))
        {
            Remove(path);
            throw new MapOutputsLostException(e.Message, [owner], e);
        }
        catch
        {
            Remove(path);
            throw;
        }
    }

    private static double FractionOf(double merged, long remote, long fetched) =>
        remote == 0 ? merged : (FetchShare * Math.Min(1, (double)fetched / remote)) + ((1 - FetchShare) * merged);

    private static void Remove(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file has the attempt's name, so it is never used as a result. It is deleted with the staging folder.
        }
    }
}

using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Finds a step's inputs, cuts them into splits, and samples them when outputs are to be ranges of keys.</summary>
internal static class PlanTask
{
    /// <summary>With more map tasks than this, bookkeeping would take longer than the work.</summary>
    private const int MostMaps = 100_000;

    public static TaskOutcome Run(TaskOrder order, PlanOrder plan, JobCode code, AttemptEnvironment environment, TaskProgress progress, CancellationToken cancellation)
    {
        JobSpec spec = order.Spec;
        int step = order.Task.Step;
        environment.Allowed.CheckOutput(spec.Output);
        bool readsGrains = step == 0 && StoreInput.ReadsGrains(spec), readsStore = step == 0 && StoreInput.IsIn(spec);
        InputSelection? selected = step == 0 && !readsStore && !readsGrains ? Select(spec, environment.Allowed) : null;
        IReadOnlyList<string> files = selected?.Files ?? (step == 0 ? environment.StoreFiles : plan.Inputs);
        if (step == 0) JobOutput.CheckOld(spec, selected?.Files ?? []);
        JobDefinition definition = readsStore ? code.Steps[step] with { Input = StoreRecordFormat.Instance } : code.Steps[step];
        int reducers = definition.Reducers ?? spec.Reducers;
        if (readsStore && spec.Format is not (null or "lines"))
            throw new MapReduceException(JobFailure.Input, $"the format {spec.Format} applies to files, not to kv: inputs; leave it out");
        if (selected is not null) InputChecks.CheckFiles(definition, files);
        InputReading reading = InputReading.Of(definition, step == 0) with { MemoryBytes = spec.MemoryBytes };
        IReadOnlyList<InputSplit> splits = InputPlanner.Plan(files, reading, Math.Max(1, plan.Slots), spec, Report, cancellation);
        InputChecks.CheckColumns(definition, reading, splits, spec.MaxRecordBytes, Report, cancellation);
        if (splits.Count > MostMaps)
            throw new MapReduceException(JobFailure.Input, $"the input has {splits.Count} splits, more than {MostMaps}, the limit; ask for larger splits");
        StepPlan found = new()
        {
            Step = step,
            Name = definition.Name,
            Reducers = reducers == 0 ? MapOnly.CopyTasks(splits.Count) : reducers,
            IsMapOnly = reducers == 0,

            // A node of 0.8 would refuse such a plan. If it may get tasks, the step keeps the partitions of 0.8, and map tasks warn.
            JoinsEqualKeys = plan.AvoidsOlderTrackers && EqualKeys.PartitionerOf(definition, reducers) is not null,
            InputFiles = files.Count,
            Splits = splits,
            ReadsStore = readsStore,
            Bounds = definition.TotalOrder && reducers > 1
                ? KeySampler.FindBounds(definition, code.Arguments, splits, reducers, spec.MaxRecordBytes, reading, cancellation)
                : null,
        };
        string path = JobPaths.Plan(spec, step, order.Attempt);
        found.Write(path, spec.Durable);
        return new TaskOutcome
        {
            Key = order.Key,
            Plan = new PlanOutcome(
                path, code.Steps.Count, found.Name, splits.Count, found.Reducers, files.Count, found.InputBytes, selected?.Skipped),
        };

        void Report(long bytes) => progress.Set(new AttemptProgress(order.Key, bytes, 0, 0, ""));
    }

    private static InputSelection Select(JobSpec spec, AllowedPaths allowed)
    {
        InputSelection selected = InputFiles.Select(spec.Inputs, spec.Recursive);
        foreach (string file in selected.Files)
        {
            allowed.CheckInput(file);
            if (InputPipes.IsPipe(file))
            {
                throw new MapReduceException(JobFailure.Input, $"the input {file} is a pipe or a file of the system, which a cluster "
                    + "cannot read more than once; save it to a file, or run the job with --local");
            }
        }

        return selected;
    }
}

using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>Runs jobs in this process, without a cluster.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LocalRunner(JobProgress progress, Func<string, WorkFiles>? workFiles = null)
{
    private static readonly TimeSpan StopGrace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(200);
    private readonly Func<string, WorkFiles> _workFiles = workFiles ?? (static folder => new WorkFiles(folder));

    /// <summary>Whether user code did not stop within a second after a cancellation, so that its threads still run. They end with the process.</summary>
    public bool HasLeftThreads { get; private set; }

    /// <summary>Runs jobs on separate threads while the calling thread waits, and publishes the output of the last job.</summary>
    /// <returns>The report of each job, which is also in the output.</returns>
    /// <exception cref="MapReduceException">A job failed; nothing was published.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled; nothing was published.</exception>
    public IReadOnlyList<JobReport> Run(JobRequest request, CancellationToken cancellation)
    {
        using OutputFolder output = OutputFolder.Begin(request.Output, request.Overwrite, [.. request.Inputs.Where(static input => input != InputFiles.StandardInput)]);
        AppDomain.CurrentDomain.ProcessExit += Remove;
        try
        {
            return RunWatched(request, output, cancellation);
        }
        finally
        {
            AppDomain.CurrentDomain.ProcessExit -= Remove;
        }

        // User code may end the process.
        void Remove(object? sender, EventArgs e)
        {
            output.Close();
            output.Dispose();
        }
    }

    // User code cannot be interrupted, and the caller must not wait without limit. A thread that does not stop is abandoned.
    private List<JobReport> RunWatched(JobRequest request, OutputFolder output, CancellationToken cancellation)
    {
        TaskClocks? clocks = request.TaskTimeout is { } limit ? new TaskClocks(limit) : null;
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task<List<JobReport>> run = Task.Factory.StartNew(() => Run(request, output, clocks, stop.Token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        WaitHandle ended = ((IAsyncResult)run).AsyncWaitHandle;
        string? stalled = null;
        int first = WaitHandle.WaitTimeout;
        while (first == WaitHandle.WaitTimeout && stalled is null)
        {
            first = WaitHandle.WaitAny([ended, cancellation.WaitHandle], clocks is null ? Timeout.InfiniteTimeSpan : LookEvery);
            if (first == WaitHandle.WaitTimeout) stalled = clocks!.FindStalled();
        }

        if (stalled is not null) _ = stop.CancelAsync();
        HasLeftThreads = first != 0 && !ended.WaitOne(StopGrace) && output.Close();
        if (HasLeftThreads && stalled is not null) throw new MapReduceException(JobFailure.UserCode, stalled);
        if (HasLeftThreads) throw new OperationCanceledException(cancellation);
        try
        {
            return run.GetAwaiter().GetResult();
        }
        catch (OperationCanceledException) when (stalled is not null && !cancellation.IsCancellationRequested)
        {
            throw new MapReduceException(JobFailure.UserCode, stalled);
        }
    }

    private List<JobReport> Run(JobRequest request, OutputFolder output, TaskClocks? clocks, CancellationToken cancellation)
    {
        SavedInputs saved = new();
        try
        {
            return Run(request, output, saved, clocks, cancellation);
        }
        catch (MapReduceException e)
        {
            throw saved.Rename(e);
        }
    }

    private List<JobReport> Run(JobRequest request, OutputFolder output, SavedInputs saved, TaskClocks? clocks, CancellationToken cancellation)
    {
        List<JobReport> reports = [];
        IReadOnlyList<JobDefinition> jobs = InputOverrides.Apply(request, request.Jobs);
        if (MapOnly.Problem(jobs, request.Reducers) is { } problem) throw new MapReduceException(JobFailure.UserCode, problem);
        OutputCompression compression = OutputCompressions.Of(request);
        IReadOnlyList<string> inputs = InputPipes.Save(request.Inputs, output.Work, request.StandardInput, saved, cancellation);
        for (int i = 0; i < jobs.Count; i++)
        {
            bool isLast = i == jobs.Count - 1;
            string folder = isLast ? output.Content : Path.Combine(output.Work, string.Create(CultureInfo.InvariantCulture, $"step-{i}"));
            string work = Path.Combine(output.Work, string.Create(CultureInfo.InvariantCulture, $"runs-{i}"));
            Directory.CreateDirectory(folder);
            Directory.CreateDirectory(work);
            Job job = new(request, jobs[i], i == 0, isLast ? compression : OutputCompression.None, inputs, saved, folder, _workFiles(work), progress, request.Durable && isLast, clocks, cancellation);
            reports.Add(job.Run());
            inputs = job.OutputFiles;
            OutputFolder.DeleteFiles(work);
            Directory.Delete(work, recursive: true);
        }

        WorkFiles files = _workFiles(output.Content);
        files.WriteFile(JobReport.FileName, JobReport.ToJson(reports), request.Durable);
        files.WriteFile(OldOutput.SuccessName, [], request.Durable);
        cancellation.ThrowIfCancellationRequested();
        output.Publish(request.Durable);
        return reports;
    }

    private sealed class Job(
        JobRequest request, JobDefinition definition, bool isFirst, OutputCompression compression, IReadOnlyList<string> inputs, SavedInputs saved, string folder, WorkFiles files, JobProgress progress, bool durable,
        TaskClocks? clocks, CancellationToken cancellation)
    {
        private readonly int _reducers = definition.Reducers ?? request.Reducers;

        public string[] OutputFiles { get; private set; } = [];

        public JobReport Run()
        {
            long start = Stopwatch.GetTimestamp();
            BadRecords badRecords = new(request.MaxBadRecords);
            InputReading reading = InputReading.Of(definition, isFirst) with { MemoryBytes = request.MemoryBytes };
            if (isFirst) InputChecks.CheckFiles(definition, inputs);
            IReadOnlyList<InputSplit> splits = InputPlanner.Plan(inputs, reading, request.Slots, request, null, cancellation);
            InputChecks.CheckColumns(definition, reading, splits, request.MaxRecordBytes, null, cancellation);
            long inputBytes = splits.Sum(static split => split.Bytes);
            int outputs = _reducers == 0 ? MapOnly.CopyTasks(splits.Count) : _reducers;
            progress.Begin(definition.Name, inputBytes, splits.Count, outputs);
            MapSettings settings = new()
            {
                Definition = definition,
                IsFirst = isFirst,
                Arguments = request.Arguments,
                Partitions = _reducers,
                Partitioner = definition.TotalOrder && _reducers > 1
                    ? new RangePartitioner(
                        KeySampler.FindBounds(
                            definition, request.Arguments, splits, _reducers, request.MaxRecordBytes, reading, cancellation),
                        definition.KeyOrder)
                    : EqualKeys.PartitionerOf(definition, _reducers) ?? definition.Partitioner,
                MemoryBytes = request.MemoryBytes,
                MaxRecordBytes = request.MaxRecordBytes,
                BadRecords = badRecords,
                NameOf = saved.NameOf,
                RunMemory = RunMemory.Shared.IsFor(inputBytes, request.MemoryBytes) ? RunMemory.Shared : null,
            };
            MapResult[] maps = new MapResult[splits.Count];
            double mapSeconds;
            ReduceResult[] reduces;
            try
            {
                TaskPool.Run(splits.Count, request.Slots, (task, token) =>
                {
                    maps[task] = Watch(watch => new MapAttempt(settings with { Watch = watch }, files, progress).Run(splits[task], token));
                    progress.EndMap();
                }, cancellation);
                mapSeconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
                reduces = Reduce(maps, outputs);
            }
            finally
            {
                foreach (Run run in maps.SelectMany(static map => map?.Runs ?? [])) run.Release();
            }

            OutputFiles = [.. reduces.Select(static reduce => reduce.Path)];
            return progress.Report with
            {
                InputFiles = inputs.Count,
                SkippedInputs = isFirst ? request.SkippedInputs : [],
                BadRecords = badRecords.Count,
                BadRecordPlaces = badRecords.Places,
                Pairs = maps.Sum(static map => map.Pairs),
                Groups = reduces.Sum(static reduce => reduce.Groups),
                OutputRecords = reduces.Sum(static reduce => reduce.Records),
                MapSeconds = mapSeconds,
                Seconds = Stopwatch.GetElapsedTime(start).TotalSeconds,
                Counters = SumOf([.. maps.Select(static map => map.Counters), .. reduces.Select(static reduce => reduce.Counters)]),
            };
        }

        private ReduceResult[] Reduce(MapResult[] maps, int tasks)
        {
            Run[] runs = [.. maps.SelectMany(static map => map.Runs)];
            progress.SetPairs(runs.Sum(static run => run.Segments.Sum(static segment => segment.Pairs)));
            ReduceSettings settings = new()
            {
                Definition = definition, Arguments = request.Arguments, MemoryBytes = request.MemoryBytes, Durable = durable, Compression = compression,
            };
            ReduceResult[] reduces = new ReduceResult[tasks];
            TaskPool.Run(tasks, request.Slots, (task, token) =>
            {
                string path = Path.Combine(folder, OutputNames.Of(task, tasks, request.PlainNames, settings.Compression));
                reduces[task] = Watch(watch =>
                {
                    ReduceAttempt attempt = new(settings with { Watch = watch }, files, progress);
                    return _reducers == 0
                        ? attempt.Copy(MapOnly.ShareOf(maps, task, tasks).SelectMany(static map => map.Runs), path, token)
                        : attempt.Run(task, runs, path, token);
                });
                progress.EndReduce();
            }, cancellation);
            return reduces;
        }

        // Tasks without a time limit need no clock.
        private T Watch<T>(Func<IRecordWatch?, T> attempt) => clocks is null ? attempt(null) : clocks.Run<T>(attempt);

        private static SortedDictionary<string, long> SumOf(IReadOnlyDictionary<string, long>[] counters)
        {
            SortedDictionary<string, long> sum = new(StringComparer.Ordinal);
            foreach ((string counter, long value) in counters.SelectMany(static c => c)) sum[counter] = sum.GetValueOrDefault(counter) + value;
            return sum;
        }
    }
}

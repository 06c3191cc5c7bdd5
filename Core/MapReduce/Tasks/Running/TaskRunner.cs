using System.ComponentModel;
using System.Diagnostics;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Runs attempts of tasks on the calling thread. Several threads may call it at a time. The outcome includes all errors.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TaskRunner : IDisposable
{
    private readonly JobCodeCache _codes = new();
    private readonly MapOutputFetcher _fetcher;
    private readonly IRecordWatch? _watch;

    /// <param name="watch">Called for each record before the mapper gets it, and for each value that a reducer takes. Only one attempt may then run at a time.</param>
    public TaskRunner(IRecordWatch? watch = null) : this(watch, new MapOutputFetcher())
    {
    }

    internal TaskRunner(IRecordWatch? watch, MapOutputFetcher fetcher) => (_watch, _fetcher) = (watch, fetcher);

    /// <summary>Runs an order.</summary>
    /// <param name="order">The task.</param>
    /// <param name="environment">The tracker's settings.</param>
    /// <param name="progress">Updated while the attempt runs.</param>
    /// <param name="log">Gets the stack traces of errors.</param>
    /// <param name="cancellation">Cancels the attempt.</param>
    public TaskOutcome Run(TaskOrder order, AttemptEnvironment environment, TaskProgress progress, AttemptLog log, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(order);
        ArgumentNullException.ThrowIfNull(log);
        long start = Stopwatch.GetTimestamp();
        TaskOutcome outcome;
        try
        {
            outcome = Work(order, environment, progress, cancellation);
        }
#pragma warning disable CA1031 // Any exception is reported, and must not end other attempts.
        catch (Exception e)
#pragma warning restore CA1031
        {
            TaskFailure failure = FailureOf(order, e, cancellation);
            if (failure.Kind != TaskFailureKind.Stopped) log.Write(e.ToString());
            outcome = new TaskOutcome { Key = order.Key, Failure = failure };
        }

        return outcome with { Milliseconds = (long)Stopwatch.GetElapsedTime(start).TotalMilliseconds };
    }

    /// <inheritdoc/>
    public void Dispose() => _fetcher.Dispose();

    private TaskOutcome Work(TaskOrder order, AttemptEnvironment environment, TaskProgress progress, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        JobCode code = _codes.Get(order.Spec, environment.Allowed);
        return order switch
        {
            { Plan: { } plan } => PlanTask.Run(order, plan, code, environment, progress, cancellation),
            { Map: { } map } => MapTask.Run(order, map, code, environment, progress, _watch, cancellation),
            { Reduce: { } reduce } => ReduceTask.Run(order, reduce, code, environment, progress, _fetcher, _watch, cancellation),
            _ => throw new ArgumentException($"the order for {order.Key} has no task", nameof(order)),
        };
    }

    private static TaskFailure FailureOf(TaskOrder order, Exception e, CancellationToken cancellation) => e switch
    {
        OperationCanceledException when cancellation.IsCancellationRequested => new(TaskFailureKind.Stopped, "stopped"),
        MapOutputsLostException lost => new(TaskFailureKind.MapOutputLost, Text.Cut(lost.Message), LostMaps: lost.Lost),
        ApplicationLoadException or JobArgumentException => new(TaskFailureKind.Job, Text.Cut(e.Message)),
        // The failure does not depend on the attempt: the input stays too long, or the path forbidden.
        MapReduceException { Failure: JobFailure.TooLong or JobFailure.Format } or MapReduceException { IsLasting: true } => new(TaskFailureKind.Job, Text.Cut(e.Message)),
        MapReduceException { Failure: JobFailure.Input or JobFailure.Output or JobFailure.UserCode } when order.Task.Kind == TaskKind.Plan => new(TaskFailureKind.Job, Text.Cut(e.Message)),
        _ when MissingAssemblyException.Caused(e) => new(TaskFailureKind.Job, Text.Cut(e is MapReduceException ? e.Message : Describe.Exception(e))),
        MapReduceException => new(TaskFailureKind.Attempt, Text.Cut(e.Message)),
        _ => new(TaskFailureKind.Attempt, Text.Cut($"{order.Task} failed: {Describe.Exception(e)}")),
    };
}

using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tasks;
using Quorleans.MapReduce.Tasks.Workers;
using AttemptLog = Quorleans.MapReduce.Tasks.AttemptLog;

namespace Quorleans.MapReduce.Worker;

/// <summary>Executes orders one after the other until the silo closes the channel or ends.</summary>
internal sealed class Session
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(250);
    private readonly Channel _channel;
    private readonly TaskRunner _runner;
    private readonly RecordMark _mark;
    private readonly Lock _lock = new();
    private Running? _running;
    private volatile OutOfMemoryException? _outOfMemory;

    public Session(Channel channel, TaskRunner runner, RecordMark mark)
    {
        (_channel, _runner, _mark) = (channel, runner, mark);
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is OutOfMemoryException e) _outOfMemory = e;
        };
    }

    /// <summary>Returns when the silo closes the channel. Ends the process if an attempt still runs.</summary>
    public void Run()
    {
        new Thread(Report) { IsBackground = true, Name = "progress" }.Start();
        _channel.Send(WorkerFrame.Ready, []);
        while (_channel.TryRead(out WorkerFrame kind, out byte[] content))
        {
            if (kind == WorkerFrame.Start) Start(WorkerOrder.Decode(content));
            else if (kind == WorkerFrame.Stop) Stop();
        }

        // Not by returning: threads of user code need not end by themselves.
        Surroundings.End();
    }

    private void Start(WorkerOrder order)
    {
        Running running = new(order);
        lock (_lock) _running = running;
        _outOfMemory = null;
        new Thread(() => Work(running)) { IsBackground = true, Name = order.Order.Task.ToString() }.Start();
    }

    private void Stop()
    {
        Running? running;
        lock (_lock) running = _running;

        // Callbacks of the token run here. They are user code and may never return.
        if (running is not null) ThreadPool.UnsafeQueueUserWorkItem(static running => running.Cancellation.Cancel(), running, preferLocal: false);
    }

    private void Work(Running running)
    {
        WorkerOrder order = running.Order;
        using AttemptLog log = new(Console.OpenStandardError());
        if (UserCulture.Problem is { } problem) log.Write(problem);
        TaskOutcome outcome = _runner.Run(order.Order, order.Environment, running.Progress, log, running.Cancellation.Token);
        outcome = Judge(order.Order, outcome);
        _mark.Close();
        _channel.EndOutput(order.EndOfOutput);
        lock (_lock) _running = null;
        _channel.Send(WorkerFrame.Outcome, FrameContent.Encode(outcome));
    }

    // If the memory had run out, that is the cause of the failure, whatever exception came last.
    private TaskOutcome Judge(TaskOrder order, TaskOutcome outcome)
    {
        if (outcome.Failure is not { Kind: TaskFailureKind.Attempt or TaskFailureKind.Job } || _outOfMemory is not { } e) return outcome;
        RecordPlace? record = order.Map is null ? null : _mark.Record;
        string message = WorkerEnd.OutOfMemory(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, $" ({e.Message})");
        return outcome with { Failure = new TaskFailure(TaskFailureKind.Crash, $"{message}: {outcome.Failure.Message}", record) };
    }

    private void Report()
    {
        AttemptProgress? said = null;
        while (true)
        {
            Thread.Sleep(ReportInterval);

            // Under the lock, so that progress is never sent after the attempt's outcome.
            lock (_lock)
            {
                if (_running?.Progress.Current is not { } now || now == said) continue;
                said = now;
                _channel.Send(WorkerFrame.Progress, FrameContent.Encode(now));
            }
        }
    }

    private sealed class Running(WorkerOrder order)
    {
        public WorkerOrder Order { get; } = order;

        public TaskProgress Progress { get; } = new(order.Order.Key);

        public CancellationTokenSource Cancellation { get; } = new();
    }
}

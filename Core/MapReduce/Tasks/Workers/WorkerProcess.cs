using System.Diagnostics;
using System.Globalization;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>Runs attempts in a worker's process one after the other, monitors the process, and explains its end.</summary>
internal sealed class WorkerProcess
{
    /// <summary>The variable with the limit of a worker's managed heap in bytes, as a hexadecimal number.</summary>
    public const string HeapLimitVariable = "DOTNET_GCHeapHardLimit";

    private const int ReaderStackBytes = 256 * 1024;
    private static readonly TimeSpan Drain = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IdleProcessor = TimeSpan.FromSeconds(0.5);
    private readonly Lock _lock = new();
    private readonly Lock _writing = new();
    private readonly Process _process;
    private readonly Stream _input;
    private readonly Thread _errorReader;
    private readonly WorkerKey _key;
    private readonly WorkerOptions _options;
    private readonly RecordMark _mark;
    private readonly string _markFile;
    private readonly WorkerOutput _output = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Attempt? _attempt;
    private TaskFailure? _killed;
    private bool _isReady;
    private bool _hasEnded;
    private bool _wasKilledByOthers;
    private string _howItEnded = "";
    private int _attempts;
    private int _threadsAtFirst;
    private long _idleSince;
    private TimeSpan _processorAtIdle = TimeSpan.MaxValue;

    private WorkerProcess(Process process, WorkerKey key, WorkerOptions options, RecordMark mark, string markFile)
    {
        (_process, _key, _options, _mark, _markFile) = (process, key, options, mark, markFile);
        Id = process.Id;
        _input = process.StandardInput.BaseStream;
        _idleSince = Stopwatch.GetTimestamp();
        string name = string.Create(CultureInfo.InvariantCulture, $"worker {Id}");
        _errorReader = new Thread(() => _output.Read(process.StandardError.BaseStream), ReaderStackBytes) { IsBackground = true, Name = name + " log" };
        _errorReader.Start();
        new Thread(() => Listen(process.StandardOutput.BaseStream), ReaderStackBytes) { IsBackground = true, Name = name }.Start();
    }

    /// <summary>The process's number.</summary>
    public int Id { get; }

    /// <summary>The attempts for which it can be used.</summary>
    public WorkerKey Key => _key;

    /// <summary>Completes when the process is gone.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Whether it may get another attempt. Only valid while it has none.</summary>
    public bool IsFresh
    {
        get
        {
            lock (_lock)
            {
                if (_hasEnded || _killed is not null || _attempts >= _options.MostAttempts) return false;
                return ProcessFacts.Of(_process) is { } facts && facts.Threads <= _threadsAtFirst + _options.MostLeakedThreads;
            }
        }
    }

    /// <summary>Starts a worker.</summary>
    /// <exception cref="IOException">The process cannot be started.</exception>
    /// <exception cref="System.ComponentModel.Win32Exception">The process cannot be started.</exception>
    public static async Task<WorkerProcess> StartAsync(WorkerProgram program, WorkerKey key, WorkerOptions options)
    {
        string markFile = Path.Combine(Path.GetTempPath(), $"quorleans-worker-{Guid.NewGuid():n}");
        RecordMark mark = RecordMark.Create(markFile);
        try
        {
            ProcessStartInfo start = new(program.File, [.. program.Arguments, Environment.ProcessId.ToString(CultureInfo.InvariantCulture), markFile])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                WorkingDirectory = Path.GetTempPath(),
            };
            ChildEnvironment.RemoveSecrets(start.Environment);
            start.Environment[HeapLimitVariable] = key.HeapLimitBytes.ToString("X", CultureInfo.InvariantCulture);
            start.Environment["DOTNET_gcServer"] = "0";
            start.Environment["DOTNET_gcConcurrent"] = "0";

            // Neither a socket for debuggers, which a killed process leaves in the temporary folder, nor a dump.
            start.Environment["DOTNET_EnableDiagnostics"] = "0";
            start.Environment["DOTNET_DbgEnableMiniDump"] = "0";
            return new WorkerProcess(await ProcessStarter.StartAsync(start).ConfigureAwait(false), key, options, mark, markFile);
        }
        catch
        {
            mark.Dispose();
            File.Delete(markFile);
            throw;
        }
    }

    /// <summary>Runs an attempt. One at a time.</summary>
    public async Task<TaskOutcome> RunAsync(TaskOrder order, AttemptEnvironment environment, TaskProgress progress, AttemptLog log, CancellationToken cancellation)
    {
        string end = $"[end of {order.Key} {Guid.NewGuid():n}]";
        Task drained = _output.Begin(log, end);
        Attempt attempt = new(order, progress);
        lock (_lock)
        {
            _attempts++;
            if (_hasEnded) attempt.End(Crash(attempt, _howItEnded));
            else _attempt = attempt;
        }

        // Writing may block, because an order can be larger than the pipe and the worker may still be starting.
        _ = Task.Run(() => Send(WorkerFrame.Start, new WorkerOrder(order, environment, end).Encode()), CancellationToken.None);
        TaskOutcome outcome;
        using (cancellation.Register(() => Stop(attempt))) outcome = await attempt.Outcome.ConfigureAwait(false);
        await Task.WhenAny(drained, Task.Delay(Drain, CancellationToken.None)).ConfigureAwait(false);
        _output.End();
        return outcome;
    }

    /// <summary>Checks the memory, the time without progress, and whether an idle process uses the processor.</summary>
    public void Check()
    {
        lock (_lock)
        {
            if (_hasEnded || _killed is not null || ProcessFacts.Of(_process) is not { } facts) return;
            if (facts.ResidentBytes > _key.ResidentLimitBytes)
            {
                Kill(TaskFailureKind.Crash, string.Create(CultureInfo.InvariantCulture,
                    $"out of memory: the process took {facts.ResidentBytes >> 20} MB, the limit is {_key.ResidentLimitBytes >> 20} MB; less --memory, shorter records or less kept in user code help"));
            }
            else if (_attempt is { } attempt)
            {
                attempt.Look(_mark.Activity);
                if (attempt.StopBy is { } stopBy && Stopwatch.GetTimestamp() >= stopBy) Kill(TaskFailureKind.Stopped, "stopped; its process was killed, because it did not end by itself");
                else if (attempt.Stood.TotalSeconds >= attempt.Order.Spec.TaskTimeoutSeconds)
                    Kill(TaskFailureKind.Crash, string.Create(CultureInfo.InvariantCulture, $"no progress for {attempt.Order.Spec.TaskTimeoutSeconds} s: the process was killed"));
            }
            else
            {
                if (_processorAtIdle == TimeSpan.MaxValue) _processorAtIdle = facts.Processor;
                if (Stopwatch.GetElapsedTime(_idleSince) >= _options.MostIdleTime || facts.Processor - _processorAtIdle >= IdleProcessor) End();
            }
        }
    }

    /// <summary>It is not needed any more. An attempt that runs is stopped.</summary>
    public void End() => Kill(TaskFailureKind.Stopped, "stopped: the worker's process was ended");

    private void Kill(TaskFailureKind kind, string reason)
    {
        lock (_lock)
        {
            _killed ??= new TaskFailure(kind, reason);
            if (_hasEnded) return;
            try
            {
                if (!_process.HasExited) Signals.KillGroup(Id);
                _process.Kill();
            }
            catch (Exception e) when (e is InvalidOperationException or System.ComponentModel.Win32Exception)
            {
                // It ended by itself just now.
            }
        }
    }

    private void Stop(Attempt attempt)
    {
        lock (_lock)
        {
            if (_attempt != attempt || attempt.StopBy is not null) return;
            attempt.StopBy = Stopwatch.GetTimestamp() + (long)(_options.StopGrace.TotalSeconds * Stopwatch.Frequency);
        }

        _ = Task.Run(() => Send(WorkerFrame.Stop, []));
    }

    private void Send(WorkerFrame kind, byte[] content)
    {
        try
        {
            lock (_writing) WorkerFrames.Write(_input, kind, content);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The process has ended. The reading thread reports it.
        }
    }

    private void Listen(Stream from)
    {
        try
        {
            while (WorkerFrames.TryRead(from, out WorkerFrame kind, out byte[] content)) Take(kind, content);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            Kill(TaskFailureKind.Crash, $"the worker said what makes no sense: {e.Message}");
        }

        Finish();
    }

    private void Take(WorkerFrame kind, byte[] content)
    {
        lock (_lock)
        {
            if (kind == WorkerFrame.Ready)
            {
                _isReady = true;
                _threadsAtFirst = ProcessFacts.Of(_process)?.Threads ?? 0;
                DeleteMarkFile();
            }

            if (_attempt is not { } attempt) return;
            if (kind == WorkerFrame.Progress) attempt.Progress.Set(FrameContent.Decode<AttemptProgress>(content));
            if (kind != WorkerFrame.Outcome) return;
            TaskOutcome outcome = FrameContent.Decode<TaskOutcome>(content);
            _attempt = null;
            _idleSince = Stopwatch.GetTimestamp();
            _processorAtIdle = ProcessFacts.Of(_process)?.Processor ?? TimeSpan.MaxValue;
            attempt.End(outcome with { Key = attempt.Order.Key });
        }
    }

    // Its standard output was closed: it has ended, or does so now.
    private void Finish()
    {
        if (!_process.WaitForExit(Drain)) Kill(TaskFailureKind.Crash, "the process closed its standard output");
        _process.WaitForExit();
        Signals.KillGroup(Id);
        _errorReader.Join(Drain);
        lock (_lock)
        {
            _hasEnded = true;
            _wasKilledByOthers = _killed is null && WorkerEnd.WasKilled(_process.ExitCode);
            _howItEnded = WorkerEnd.Describe(_process.ExitCode, _output.LastWords, _key, _isReady);
            if (_attempt is { } attempt) attempt.End(Crash(attempt, _howItEnded));
            _attempt = null;
            _mark.Dispose();
            DeleteMarkFile();
        }

        _process.Dispose();
        _ended.SetResult();
    }

    private TaskOutcome Crash(Attempt attempt, string how)
    {
        TaskFailureKind kind = _killed?.Kind ?? (attempt.StopBy is not null ? TaskFailureKind.Stopped : _isReady ? TaskFailureKind.Crash : TaskFailureKind.Attempt);
        RecordPlace? record = attempt.Order.Map is null || _attempt != attempt || kind != TaskFailureKind.Crash ? null : _mark.Record;
        string at = record is { } place ? string.Create(CultureInfo.InvariantCulture, $", at the record at byte {place.Position} of {place.Path}") : "";
        return new TaskOutcome
        {
            Key = attempt.Order.Key,
            Milliseconds = attempt.Milliseconds,

            // A kill from outside is not the fault of the current record, so --max-bad-records must not skip it.
            Failure = new TaskFailure(kind, (_killed?.Message ?? how) + at, _wasKilledByOthers ? null : record),
        };
    }

    private void DeleteMarkFile()
    {
        try
        {
            File.Delete(_markFile);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Some systems cannot delete an open file. It is deleted when the worker has ended.
        }
    }

    private sealed class Attempt(TaskOrder order, TaskProgress progress)
    {
        private readonly TaskCompletionSource<TaskOutcome> _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly long _start = Stopwatch.GetTimestamp();
        private ((long, long), AttemptProgress) _seen;
        private long _moved = Stopwatch.GetTimestamp();

        public TaskOrder Order { get; } = order;

        public TaskProgress Progress { get; } = progress;

        public Task<TaskOutcome> Outcome => _outcome.Task;

        /// <summary>The time by which it must have stopped; null: it may run.</summary>
        public long? StopBy { get; set; }

        public long Milliseconds => (long)Stopwatch.GetElapsedTime(_start).TotalMilliseconds;

        /// <summary>The time without progress.</summary>
        public TimeSpan Stood => Stopwatch.GetElapsedTime(_moved);

        public void Look((long, long) activity)
        {
            ((long, long), AttemptProgress) now = (activity, Progress.Current);
            if (now == _seen) return;
            _seen = now;
            _moved = Stopwatch.GetTimestamp();
        }

        public void End(TaskOutcome outcome) => _outcome.TrySetResult(outcome);
    }
}

using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>Drives a silo's <see cref="SheddingCore"/>, and reports its refusals. Its timer runs only under load. Thread-safe.</summary>
internal sealed partial class LoadShedder : IDisposable
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(SheddingCore.SampleIntervalMs);
    private static readonly Meter Meter = new(ClerkMetrics.MeterName);
    private static readonly Counter<long> RefusedCounter = Meter.CreateCounter<long>(
        "quorleans.shedding.refused", "{call}", "Requests and calls that load shedding refused.");

    private static readonly UpDownCounter<long> WaitingCounter = Meter.CreateUpDownCounter<long>(
        "quorleans.shedding.waiting", "{call}", "Requests and calls that wait for their admission.");

    private readonly Lock _lock = new();
    private readonly SheddingCore _core = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
    private readonly RefusalRecord _refusals;
    private readonly ILoadSensor _sensor;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly RepeatedProblem _warnings;
    private readonly ITimer _timer;
    private readonly long _start;
    private bool _isSampling;
    private long _sampleDueMs;

    public LoadShedder(ILoadSensor sensor, RefusalRecord refusals, TimeProvider time, ILogger<LoadShedder> logger)
    {
        (_sensor, _refusals, _time, _logger, _start) = (sensor, refusals, time, logger, time.GetTimestamp());
        _warnings = new RepeatedProblem(leastGap: TimeSpan.FromMinutes(1), time);
        using (ExecutionContext.SuppressFlow())
            _timer = time.CreateTimer(_ => Sample(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The number of requests and calls that wait.</summary>
    public int Waiting
    {
        get
        {
            lock (_lock) return _core.Waiting;
        }
    }

    private long NowMs => (long)_time.GetElapsedTime(_start).TotalMilliseconds;

    /// <summary>Adds the limiter and its doors once.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<ILoadSensor, LoadSensor>();
        // The application's clock may stand still, as in a test.
        services.TryAddSingleton(static _ => new RefusalRecord(TimeProvider.System));
        services.TryAddSingleton(static silo => ActivatorUtilities.CreateInstance<LoadShedder>(silo, TimeProvider.System));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<MatcherPolicy, HttpDoor>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, CallDoor>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, CallDoor>());
    }

    /// <summary>The name of a shortage in messages.</summary>
    public static string Describe(Shortage cause) => cause switch
    {
        Shortage.Cpu => "CPU time",
        Shortage.Memory => "memory",
        _ => "disk throughput",
    };

    /// <summary>Admits a request or a call, perhaps after a wait, or refuses it. An admitted one must <see cref="Leave"/>.</summary>
    /// <param name="door">Its kind.</param>
    /// <param name="timeout">The longest wait.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public ValueTask<Verdict> EnterAsync(Door door, TimeSpan timeout, CancellationToken cancellationToken)
    {
        PendingWaiter waiter;
        lock (_lock)
        {
            long nowMs = NowMs;
            if (!_isSampling && _core.NeedsSamples) BeginSampling();
            if (_core.TryEnter(door, nowMs, out Slot slot)) return new(new Verdict(slot));
            waiter = new PendingWaiter(door, (long)timeout.TotalMilliseconds);
            if (door == Door.Client) waiter.Done.SetResult(_core.DecideAtOnce(nowMs));
            else _core.Wait(waiter, nowMs);
            TellDecided();
        }

        return WaitAsync(waiter, cancellationToken);
    }

    public void Leave(Slot slot)
    {
        lock (_lock)
        {
            _core.Leave(slot, NowMs);
            TellDecided();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private async ValueTask<Verdict> WaitAsync(PendingWaiter waiter, CancellationToken cancellationToken)
    {
        WaitingCounter.Add(1);
        try
        {
            using CancellationTokenRegistration registration = cancellationToken.UnsafeRegister((_, token) => Cancel(waiter, token), null);
            Verdict verdict = await waiter.Done.Task.ConfigureAwait(false);
            if (!verdict.IsAdmitted) Report(waiter.Door, verdict.Refusal);
            return verdict;
        }
        finally
        {
            WaitingCounter.Add(-1);
        }
    }

    private void Cancel(PendingWaiter waiter, CancellationToken token)
    {
        lock (_lock)
        {
            if (SheddingCore.Cancel(waiter)) waiter.Done.SetCanceled(token);
        }
    }

    private void Report(Door door, Shortage cause)
    {
        string doorName = door switch { Door.Http => "http", Door.Call => "call", _ => "client" };
        string causeName = cause switch { Shortage.Cpu => "cpu", Shortage.Memory => "memory", _ => "disk" };
        RefusedCounter.Add(1, new KeyValuePair<string, object?>("door", doorName), new KeyValuePair<string, object?>("cause", causeName));
        _refusals.Add(cause);
        bool isDue;
        lock (_lock) isDue = _warnings.IsDue(causeName);
        if (isDue) LogRefusing(_logger, Describe(cause));
    }

    private void BeginSampling()
    {
        _isSampling = true;
        _core.Resume(NowMs);
        SetTimer();
    }

    // The timer is set anew each time, so that samples never overlap.
    private void SetTimer()
    {
        _sampleDueMs = NowMs + SheddingCore.SampleIntervalMs;
        _timer.Change(SampleInterval, Timeout.InfiniteTimeSpan);
    }

    private void Sample()
    {
        LoadSample sample = default;
        try
        {
            sample = _sensor.Read(_core.Used + Waiting, lateMs: NowMs - _sampleDueMs);
        }
        catch (OutOfMemoryException)
        {
            sample = new LoadSample(0, IsHeapFull: true);
        }
        finally
        {
            Observe(sample);
        }
    }

    private void Observe(LoadSample sample)
    {
        lock (_lock)
        {
            _core.Observe(sample, NowMs);
            TellDecided();
            _isSampling = _core.NeedsSamples;
            if (_isSampling) SetTimer();
        }
    }

    private void TellDecided()
    {
        if (_core.Decided.Count == 0) return;
        foreach (Waiter waiter in _core.Decided) ((PendingWaiter)waiter).Done.SetResult(waiter.Verdict);
        _core.Decided.Clear();
    }

    [LoggerMessage(9750, LogLevel.Warning,
        "This process refuses requests and calls, because the cluster is short of {Resource}. "
        + "The metric quorleans.shedding.refused counts them. If this lasts, add that resource, or more processes.")]
    private static partial void LogRefusing(ILogger logger, string resource);

    private sealed class PendingWaiter(Door door, long timeoutMs) : Waiter(door, timeoutMs)
    {
        public TaskCompletionSource<Verdict> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

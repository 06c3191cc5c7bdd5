using System.Collections.Concurrent;

namespace Quorleans.Archive.Tests;

/// <summary>Runs asynchronous code on one thread. Time passes only while all of it waits for timers.</summary>
internal sealed class VirtualTime : SynchronizationContext
{
    private const int MostCallsOfAMoment = 1_000_000;
    private readonly ConcurrentQueue<(SendOrPostCallback Call, object? State)> _ready = new();
    private readonly PriorityQueue<Alarm, (long DueMs, long Order)> _alarms = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private volatile string? _escape;
    private long _order;

    /// <summary>The true time, in milliseconds since 1970.</summary>
    public long NowMs { get; set; } = ModelStore.StartMs;

    /// <summary>The least step of the time. Timers are late by up to this, which makes quiet days cheap.</summary>
    public long StepMs { get; set; } = 1;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Environment.CurrentManagedThreadId != _thread) _escape = Environment.StackTrace;
        _ready.Enqueue((d, state));
    }

    public void Run(Func<Task> work)
    {
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            Task task = work();
            for (int calls = 0; !task.IsCompleted; calls++)
            {
                if (_escape is not null) Assert.Fail($"Work has left the thread: {_escape}");
                if (calls > MostCallsOfAMoment) Assert.Fail("A loop never pauses.");
                if (_ready.TryDequeue(out var next)) next.Call(next.State);
                else if (!_alarms.TryDequeue(out Alarm? alarm, out var at)) Assert.Fail("All work waits, but for no timer.");
                else if (alarm.Order == at.Order && !alarm.Owner.IsKilled)
                {
                    if (at.DueMs > NowMs) (NowMs, calls) = (Math.Max(at.DueMs, NowMs + StepMs), 0);
                    alarm.Ring();
                }
            }

            task.GetAwaiter().GetResult();
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }

    /// <summary>The clock of one process.</summary>
    internal sealed class Clock(VirtualTime time, long errorMs = 0) : TimeProvider
    {
        /// <summary>Whether its timers never fire again.</summary>
        public bool IsKilled { get; set; }

        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => time.NowMs - ModelStore.StartMs;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(time.NowMs + errorMs);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Alarm alarm = new(time, this, callback, state);
            alarm.Change(dueTime, period);
            return alarm;
        }
    }

    private sealed class Alarm(VirtualTime time, Clock owner, TimerCallback callback, object? state) : ITimer
    {
        public Clock Owner => owner;

        public long Order { get; private set; }

        public void Ring() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Order = ++time._order;
            if (dueTime >= TimeSpan.Zero) time._alarms.Enqueue(this, (time.NowMs + (long)dueTime.TotalMilliseconds, Order));
            return true;
        }

        public void Dispose() => Order = 0;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}

using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>Shows whether a task of a local job makes progress. The task's thread counts each record and value, and another thread reads the count.</summary>
internal sealed class TaskClock : IRecordWatch
{
    private string _path = "";
    private long _position = -1;
    private long _steps;
    private long _seenSteps = -1;
    private long _since;

    /// <inheritdoc/>
    public void Open(string path)
    {
        Volatile.Write(ref _path, path);
        Step();
    }

    /// <inheritdoc/>
    public void Begin(long position)
    {
        Volatile.Write(ref _position, position);
        Step();
    }

    /// <inheritdoc/>
    public void Close()
    {
        Volatile.Write(ref _position, -1);
        Step();
    }

    /// <inheritdoc/>
    public void Step() => Volatile.Write(ref _steps, _steps + 1);

    /// <summary>The time without progress. Only one thread may call this.</summary>
    public TimeSpan Look()
    {
        long steps = Volatile.Read(ref _steps);
        if (steps != _seenSteps) (_seenSteps, _since) = (steps, Stopwatch.GetTimestamp());
        return Stopwatch.GetElapsedTime(_since);
    }

    /// <summary>The mapper's current record; empty if there is none.</summary>
    public string Describe() =>
        Volatile.Read(ref _position) is var position and >= 0 ? string.Create(CultureInfo.InvariantCulture, $", at the record at byte {position} of {Volatile.Read(ref _path)}") : "";
}

/// <summary>The clocks of all tasks that run.</summary>
/// <param name="limit">The time limit without progress.</param>
internal sealed class TaskClocks(TimeSpan limit)
{
    private readonly ConcurrentDictionary<TaskClock, bool> _running = new();

    /// <summary>Runs a task under a clock.</summary>
    public T Run<T>(Func<TaskClock, T> task)
    {
        TaskClock clock = new();
        _running[clock] = true;
        try
        {
            return task(clock);
        }
        finally
        {
            _running.TryRemove(clock, out _);
        }
    }

    /// <summary>A message about a task that has made no progress for too long; null if there is no such task.</summary>
    public string? FindStalled()
    {
        foreach (TaskClock clock in _running.Keys)
            if (clock.Look() >= limit) return string.Create(CultureInfo.InvariantCulture, $"a task made no progress for {limit.TotalSeconds:0.###} s{clock.Describe()}; correct the application, or raise the limit with --task-timeout");
        return null;
    }
}

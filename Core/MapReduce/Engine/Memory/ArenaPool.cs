namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Keeps arenas between tasks, because fresh pages from the system cost more than sorting in them.
/// The size, number and age of unused arenas are limited: some seconds after the last task all are released. Thread-safe.
/// </summary>
/// <param name="maxIdleBytes">The maximum bytes of unused arenas.</param>
/// <param name="idle">The time after which unused arenas are released.</param>
/// <param name="time">The clock.</param>
internal sealed class ArenaPool(long maxIdleBytes, TimeSpan idle, TimeProvider time) : IDisposable
{
    private const long LeastShared = 64L << 20;
    private const long MostShared = 512L << 20;
    private const int MostIdle = 64;
    private readonly Lock _lock = new();
    private readonly List<(Arena Arena, long Since)> _idle = [];
    private ITimer? _timer;
    private bool _isDisposed;

    /// <summary>The pool of the process. It keeps at most an eighth of the process's memory limit, and 512 MiB, for ten seconds.</summary>
    public static ArenaPool Shared { get; } = new(
        Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8, LeastShared, MostShared), TimeSpan.FromSeconds(10), TimeProvider.System);

    /// <summary>The bytes that are kept now.</summary>
    public long IdleBytes
    {
        get
        {
            lock (_lock) return SumOfIdle();
        }
    }

    /// <summary>Takes the smallest one that is long enough, of those the one that was returned last; or a new one.</summary>
    /// <exception cref="OutOfMemoryException">The system has not enough memory.</exception>
    public Arena Take(long bytes)
    {
        lock (_lock)
        {
            int best = -1;
            for (int i = _idle.Count - 1; i >= 0; i--)
            {
                if (_idle[i].Arena.Bytes >= bytes && (best < 0 || _idle[i].Arena.Bytes < _idle[best].Arena.Bytes)) best = i;
            }

            if (best >= 0)
            {
                Arena found = _idle[best].Arena;
                _idle.RemoveAt(best);
                return found;
            }
        }

        return new Arena(bytes);
    }

    /// <summary>Returns an arena to the pool. The oldest unused ones are released if the limit is exceeded.</summary>
    public void Return(Arena arena)
    {
        List<Arena> released = [];
        lock (_lock)
        {
            if (_isDisposed || arena.Touched > maxIdleBytes)
            {
                released.Add(arena);
            }
            else
            {
                while (SumOfIdle() + arena.Touched > maxIdleBytes || _idle.Count >= MostIdle)
                {
                    released.Add(_idle[0].Arena);
                    _idle.RemoveAt(0);
                }

                _idle.Add((arena, time.GetTimestamp()));
                if (_idle.Count == 1) Arm(idle);
            }
        }

        foreach (Arena one in released) one.Dispose();
    }

    /// <summary>Releases all arenas. Arenas that are returned later are released at once.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _timer?.Dispose();
            foreach ((Arena arena, _) in _idle) arena.Dispose();
            _idle.Clear();
        }
    }

    private long SumOfIdle()
    {
        long sum = 0;
        foreach ((Arena arena, _) in _idle) sum += arena.Touched;
        return sum;
    }

    private void Arm(TimeSpan due)
    {
        if (_timer is null) _timer = time.CreateTimer(_ => ReleaseOld(), null, due, Timeout.InfiniteTimeSpan);
        else _timer.Change(due, Timeout.InfiniteTimeSpan);
    }

    private void ReleaseOld()
    {
        lock (_lock)
        {
            while (_idle.Count > 0 && time.GetElapsedTime(_idle[0].Since) >= idle)
            {
                _idle[0].Arena.Dispose();
                _idle.RemoveAt(0);
            }

            if (_idle.Count > 0 && !_isDisposed) Arm(idle - time.GetElapsedTime(_idle[0].Since));
        }
    }
}

namespace Quorleans.MapReduce.Tests.Publication;

/// <summary>Runs actors on separate threads, one at a time. After each step the schedule selects the next one.</summary>
internal sealed class Interleaving(Func<int, int> next)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private readonly object _lock = new();
    private readonly List<int> _left = [];
    private readonly List<string> _trace = [];
    private int _turn;
    private Exception? _failure;

    public string Trace
    {
        get
        {
            lock (_lock) return string.Join(' ', _trace);
        }
    }

    /// <summary>Runs all of them to their ends, the first on this thread. Each gets a function that it must call before each step.</summary>
    public void Run(params Action<Action<string>>[] actors)
    {
        _left.AddRange(Enumerable.Range(0, actors.Length));
        PassOn();
        Thread[] threads = [.. actors.Index().Skip(1).Select(actor => new Thread(() => Act(actor.Item, actor.Index)) { IsBackground = true })];
        foreach (Thread thread in threads) thread.Start();
        Act(actors[0], 0);
        foreach (Thread thread in threads) Assert.True(thread.Join(Timeout), $"stuck after {Trace}");
        if (_failure is not null) throw new InvalidOperationException($"after {Trace}", _failure);
    }

    private void Act(Action<Action<string>> actor, int self)
    {
        try
        {
            WaitForTurn(self);
            actor(step =>
            {
                lock (_lock) _trace.Add($"{self}:{step}");
                PassOn();
                WaitForTurn(self);
            });
        }
        catch (Exception e)
        {
            lock (_lock) _failure ??= e;
        }

        lock (_lock) _left.Remove(self);
        PassOn();
    }

    // A monitor does not spin, as SemaphoreSlim would at each of the many turns.
    private void WaitForTurn(int self)
    {
        lock (_lock)
        {
            while (_turn != self)
                if (!Monitor.Wait(_lock, Timeout)) throw new TimeoutException($"Actor {_turn} is stuck.");
        }
    }

    private void PassOn()
    {
        lock (_lock)
        {
            if (_left.Count == 0) return;
            int before = _turn;
            _turn = _left[next(_left.Count)];
            if (_turn != before) Monitor.PulseAll(_lock);
        }
    }
}

namespace Quorleans.Raft.Node;

/// <summary>The time of the next attempt of background work. The pause doubles with each failure in a row.</summary>
internal struct Backoff
{
    internal const int FirstMs = 500, LastMs = 10_000;

    private int _pauseMs;

    /// <summary>The node's tick before which no attempt begins.</summary>
    internal long NextTick { get; set; }

    internal void Fail(TurnClock clock)
    {
        _pauseMs = Math.Clamp(2 * _pauseMs, FirstMs, LastMs);
        NextTick = clock.TickAfter(_pauseMs);
    }

    /// <summary>Cuts the current pause to the shortest one.</summary>
    internal void Shorten(TurnClock clock) => NextTick = Math.Min(NextTick, clock.TickAfter(FirstMs));

    /// <summary>Forgets the failures, but keeps <see cref="NextTick"/>.</summary>
    internal void Reset() => _pauseMs = 0;
}

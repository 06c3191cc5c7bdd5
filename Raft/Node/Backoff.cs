namespace Quorleans.Raft.Node;

/// <summary>The time of the next attempt of background work. The pause doubles with each failure in a row.</summary>
internal struct Backoff
{
    internal const int FirstMs = 500, LastMs = 10_000;

    private int _pauseMs;

    /// <summary>The node's tick before which no attempt begins.</summary>
    internal long NextTick { get; set; }

    internal static long TickAfter(NodeLoop node, int ms) => node.Ticks + (ms / node.Options.Raft.TickMilliseconds);

    internal void Fail(NodeLoop node)
    {
        _pauseMs = Math.Clamp(2 * _pauseMs, FirstMs, LastMs);
        NextTick = TickAfter(node, _pauseMs);
    }

    /// <summary>Cuts the current pause to the shortest one.</summary>
    internal void Shorten(NodeLoop node) => NextTick = Math.Min(NextTick, TickAfter(node, FirstMs));

    /// <summary>Forgets the failures, but keeps <see cref="NextTick"/>.</summary>
    internal void Reset() => _pauseMs = 0;
}

namespace Quorleans.Raft;

/// <summary>Marks the thread that runs a turn of a node's loop. A read of the disk there would delay the votes of all groups.</summary>
internal static class EventLoop
{
    [ThreadStatic]
    private static bool _isInTurn;

    /// <summary>Marks this thread until the result is disposed.</summary>
    public static Scope Enter() => new(isInTurn: true);

    /// <summary>Lets this thread read until the result is disposed. Only for a simulator's checks, which run inside of turns.</summary>
    public static Scope Leave() => new(isInTurn: false);

    /// <summary>Checks that this thread may read the disk.</summary>
    /// <exception cref="InvariantViolationException">It runs a turn.</exception>
    public static void RequireOutside() => Invariant.Check(!_isInTurn, "the event loop needs a key from the disk that was not fetched");

    /// <summary>Restores the thread's mark.</summary>
    internal readonly ref struct Scope
    {
        private readonly bool _wasInTurn;

        internal Scope(bool isInTurn) => (_wasInTurn, _isInTurn) = (_isInTurn, isInTurn);

        public void Dispose() => _isInTurn = _wasInTurn;
    }
}

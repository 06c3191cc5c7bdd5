namespace Quorleans.MapReduce.Engine;

/// <summary>
/// The sorted pairs of a map task, which stay in the arena where they were sorted. Several threads may read them. The arena is returned when the run was released
/// and its last reader has ended, because an abandoned thread may still read.
/// </summary>
/// <param name="arena">The arena.</param>
/// <param name="entries">Refers to the pairs, in order, partition by partition.</param>
/// <param name="hasLongPairs">Whether a pair mostly takes more than a cache line.</param>
/// <param name="bytes">The memory that was taken for the pairs from <paramref name="memory"/>.</param>
/// <param name="memory">Receives that memory when the run is released.</param>
/// <param name="pool">Receives the arena when the run is released.</param>
internal sealed unsafe class HeldRun(Arena arena, PairEntry* entries, bool hasLongPairs, long bytes, RunMemory memory, ArenaPool pool)
{
    private int _users = 1;

    /// <summary>The first byte of the arena.</summary>
    public byte* Start { get; } = arena.Start;

    /// <summary>The first entry.</summary>
    public PairEntry* Entries { get; } = entries;

    /// <summary>Whether a pair mostly takes more than a cache line.</summary>
    public bool HasLongPairs { get; } = hasLongPairs;

    /// <summary>Begins to read. Returns false if the run was released.</summary>
    public bool TryEnter()
    {
        for (int users = Volatile.Read(ref _users); users > 0;)
        {
            int found = Interlocked.CompareExchange(ref _users, users + 1, users);
            if (found == users) return true;
            users = found;
        }

        return false;
    }

    /// <summary>Ends reading.</summary>
    public void Leave()
    {
        if (Interlocked.Decrement(ref _users) > 0) return;
        pool.Return(arena);
        memory.Return(bytes);
    }
}

namespace Quorleans.Tests.Shared;

/// <summary>Counts the memory that code allocates.</summary>
public static class Allocations
{
    private const int Attempts = 5;

    /// <summary>
    /// Returns the fewest bytes that some work allocates in several attempts. The runtime's count for a thread sometimes rises by a few kilobytes while other tests
    /// run, although the code allocates nothing.
    /// </summary>
    /// <param name="prepare">Creates the state for one attempt, which is not counted.</param>
    /// <param name="work">The work.</param>
    public static long Of<T>(Func<T> prepare, Action<T> work) => Enumerable.Range(0, Attempts).Min(_ =>
    {
        T state = prepare();
        long before = GC.GetAllocatedBytesForCurrentThread();
        work(state);
        return GC.GetAllocatedBytesForCurrentThread() - before;
    });
}

namespace Quorleans.Tests.Shared.Capacity;

/// <summary>Runs callers at the same time.</summary>
internal static class Callers
{
    /// <summary>Waits for all of them. The first exception cancels the others and is thrown.</summary>
    /// <param name="count">The number of callers.</param>
    /// <param name="work">The work of the caller with a number.</param>
    /// <param name="cancellationToken">Cancels all.</param>
    public static async Task RunAsync(int count, Func<int, CancellationToken, ValueTask> work, CancellationToken cancellationToken)
    {
        ParallelOptions options = new() { MaxDegreeOfParallelism = count, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, count, options, work);
        cancellationToken.ThrowIfCancellationRequested();
    }
}

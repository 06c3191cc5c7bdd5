using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorleans.Providers.Storage;

/// <summary>
/// Removals of parts that failed. They are repeated when the store answers again, because the grain may have been deactivated, and its next activation does not know of them. Thread-safe.
/// </summary>
internal sealed class PendingRemovals
{
    private const int Maximum = 1_000, MaxAttempts = 10;
    private readonly ConcurrentQueue<(Func<Task<bool>> Removal, int Attempts)> _removals = [];
    private int _isWorking;

    /// <summary>Keeps a removal. If there are too many, it is dropped, and the next large write of that state removes the parts.</summary>
    /// <param name="removal">Returns whether nothing remains to be done.</param>
    public void Add(Func<Task<bool>> removal)
    {
        if (_removals.Count < Maximum) _removals.Enqueue((removal, 1));
    }

    /// <summary>Repeats the removals in the background. Call it after an answer of the store.</summary>
    public void Retry()
    {
        if (!_removals.IsEmpty && Interlocked.Exchange(ref _isWorking, 1) == 0) _ = Task.Run(WorkAsync);
    }

    private async Task WorkAsync()
    {
        // The removals belong to other requests than the one that has started this task.
        Activity.Current = null;
        try
        {
            while (_removals.TryDequeue(out (Func<Task<bool>> Removal, int Attempts) next))
            {
                if (await next.Removal().ConfigureAwait(false)) continue;
                if (next.Attempts < MaxAttempts) _removals.Enqueue((next.Removal, next.Attempts + 1));
                return;
            }
        }
        finally
        {
            Volatile.Write(ref _isWorking, 0);
        }
    }
}

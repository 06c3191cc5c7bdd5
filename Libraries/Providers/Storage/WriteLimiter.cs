using System.Threading.RateLimiting;
using Quorleans.Clerk;

namespace Quorleans.Providers.Storage;

/// <summary>Limits the memory of the states that a process is writing. Thread-safe.</summary>
/// <remarks>
/// A write in progress holds its state three times: serialized, as a record, and in a transaction. A waiting one holds it once. So a burst
/// takes about a third of the heap at most, and a write beyond that fails instead of the process.
/// </remarks>
internal sealed class WriteLimiter : IDisposable
{
    // A smaller state needs no permit, because its grain's call takes more memory than its copies.
    private const int PermitBytes = 4 << 10;

    private readonly ConcurrencyLimiter _limiter;
    private readonly int _permits;
    private readonly long _heapBytes;

    public WriteLimiter(long heapBytes)
    {
        _heapBytes = heapBytes;
        _permits = (int)(heapBytes / 16 / PermitBytes);
        _limiter = new(new ConcurrencyLimiterOptions { PermitLimit = _permits, QueueLimit = (int)(heapBytes / 6 / PermitBytes) });
    }

    /// <summary>Null unless the application has called <c>UseQuorleansHeapLimit</c>.</summary>
    public static WriteLimiter? OfProcess { get; set; }

    /// <summary>Waits for a write's turn, which lasts until the result is disposed. A very large state is written alone.</summary>
    /// <exception cref="QuorleansStorageException">Too many bytes are waiting.</exception>
    public async ValueTask<IDisposable?> EnterAsync(StateKey key, int bytes, CancellationToken cancellationToken)
    {
        int permits = Math.Min(bytes / PermitBytes, _permits);
        if (permits == 0) return null;

        RateLimitLease turn = await _limiter.AcquireAsync(permits, cancellationToken).ConfigureAwait(false);
        if (turn.IsAcquired) return turn;
        throw WriteFailure.Create(ClerkError.Busy, OperationOutcome.DidNotHappen,
            $"Cannot write {key}: the states that wait for their writes fill a sixth of this process's heap of {_heapBytes >> 20} MiB. "
            + "Write fewer at a time, or give the process more memory.");
    }

    /// <inheritdoc/>
    public void Dispose() => _limiter.Dispose();
}

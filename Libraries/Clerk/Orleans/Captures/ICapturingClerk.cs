using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>A Clerk that can capture consistent snapshots of all keys.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ICapturingClerk
{
    /// <summary>Captures a consistent snapshot of all keys of all shards.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The capture. Dispose it after use, because the nodes keep old values for it.</returns>
    /// <exception cref="TimeoutException">A group has no leader, or a shard changes hands all the time.</exception>
    Task<StoreCapture> CaptureAsync(CancellationToken cancellationToken = default);
}

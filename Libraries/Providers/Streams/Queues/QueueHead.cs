using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The keys of a queue that its reader watches.</summary>
/// <param name="End">The position after the last record.</param>
/// <param name="Epoch">The version of <see cref="QueueKeys.State"/>, which only a restore changes.</param>
/// <param name="IsRestoring">Whether a restore has begun to overwrite the queue, and has not ended.</param>
internal readonly record struct QueueHead(QueuePosition End, long Epoch, bool IsRestoring)
{
    /// <summary>Whether a grain has used the queue's outbox.</summary>
    public bool HasOutbox { get; init; }

    /// <summary>Whether a grain has added a timed event for the queue.</summary>
    public bool HasTimed { get; init; }

    /// <summary>The state of a queue that may be read.</summary>
    public static ReadOnlyMemory<byte> Open { get; } = QueueLayout.Open.ToArray();

    /// <summary>The state of a queue that a restore overwrites.</summary>
    public static ReadOnlyMemory<byte> Restoring { get; } = "restoring"u8.ToArray();
}

using Quorleans.KeyValue.Store;

namespace Quorleans.Grains.Raft;

/// <summary>The clock of a node's tails. Thread-safe.</summary>
internal sealed class TailClock : ITailClock
{
    private volatile bool _isStopping;

    /// <summary>The cluster's clock; null on a node without an archive.</summary>
    public TimeProvider? Calendar { get; set; }

    /// <inheritdoc/>
    /// <remarks>A group may elect its leader before the silo has set <see cref="Calendar"/>.</remarks>
    public long CalendarMs => (Calendar ?? TimeProvider.System).GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public bool IsStopping => _isStopping;

    /// <summary>Leaves the expiry of keys to the next leader.</summary>
    public void Stop() => _isStopping = true;
}

using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>
/// Counts changes of an Orleans client's gateway connections. When a connection breaks, Orleans resends pending calls
/// over another one. A call can then reach its replica twice, and the only answer may be the second one: "not the leader", although
/// the first copy was logged. So a refusal of a write during such a change does not prove that nothing happened.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ConnectionWatch : IClusterConnectionStatusObserver
{
    private readonly HashSet<Action> _handlers = [];
    private int _changes;

    /// <summary>
    /// Raised when a connection breaks, on the thread that noticed it. Its calls or their answers may be lost for good, because Orleans resends only messages that it had not written yet.
    /// </summary>
    /// <remarks>The handlers are in a set, because a process may have thousands of Clerks, and each change copies a multicast delegate.</remarks>
    public event Action Lost
    {
        add
        {
            lock (_handlers) _handlers.Add(value);
        }

        remove
        {
            lock (_handlers) _handlers.Remove(value);
        }
    }

    /// <summary>The number of changes.</summary>
    public int Changes => Volatile.Read(ref _changes);

    /// <inheritdoc/>
    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered)
    {
        Interlocked.Increment(ref _changes);
        if (currentNumberOfGateways < previousNumberOfGateways) Raise();
    }

    /// <inheritdoc/>
    public void NotifyClusterConnectionLost()
    {
        Interlocked.Increment(ref _changes);
        Raise();
    }

    private void Raise()
    {
        Action[] handlers;
        lock (_handlers) handlers = [.. _handlers];
        foreach (Action handler in handlers) handler();
    }
}

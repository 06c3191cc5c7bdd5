namespace Quorleans.Raft.Node;

/// <summary>The part of a node's loop that <see cref="NodePulses"/> uses, during a turn.</summary>
internal interface IPulseHost
{
    /// <summary>The node's replicas, failed ones too, in the order of their creation.</summary>
    ReadOnlySpan<Replica> Replicas { get; }

    /// <summary>The time by the clock of leases; zero without them.</summary>
    TimeSpan LeaseTime { get; }

    /// <summary>The replica behind a port.</summary>
    Replica Open(ReplicaPort port);

    /// <summary>Advances a replica's time, calls it, and lets this turn handle its output. An exception stops that replica only.</summary>
    void Guard<T>(Replica replica, Action<Replica, T> action, T argument);
}

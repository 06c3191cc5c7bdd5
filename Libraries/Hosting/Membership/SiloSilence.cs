namespace Quorleans.Hosting;

/// <summary>The rule for a silo that misses Orleans' probes: while its node responds, it may be silent for <see cref="Limit"/>.</summary>
internal sealed class SiloSilence(TimeProvider time)
{
    /// <summary>The silence that Orleans tolerates with its default options.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private volatile bool _nodeResponds;
    private long? _unconnectedSince;

    /// <summary>Whether the last ping of the silo's node has succeeded. Any thread may set it.</summary>
    public bool NodeResponds
    {
        get => _nodeResponds;
        set => _nodeResponds = value;
    }

    /// <summary>Whether a vote against the silo is dropped. Orleans casts one vote at a time.</summary>
    /// <param name="sinceLastMessage">The age of the silo's last message; null if Orleans has no connection to it.</param>
    public bool Spares(TimeSpan? sinceLastMessage) => NodeResponds && Measure(sinceLastMessage) < Limit;

    private TimeSpan Measure(TimeSpan? sinceLastMessage)
    {
        if (sinceLastMessage is { } known)
        {
            _unconnectedSince = null;
            return known;
        }

        // A busy silo accepts no new connection, and neither does one behind a firewall. The silence then counts from the first vote.
        _unconnectedSince ??= time.GetTimestamp();
        return time.GetElapsedTime(_unconnectedSince.Value);
    }
}

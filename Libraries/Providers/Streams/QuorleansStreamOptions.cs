namespace Quorleans.Providers;

/// <summary>Options of a stream provider that keeps its events in Quorleans.</summary>
public sealed class QuorleansStreamOptions
{
    /// <summary>
    /// The number of queues that the streams are spread over, 1 to 256. Default: 8. One silo at a time reads a queue. The first event
    /// fixes the number, and each process then adopts the stored one. Give a new provider about one for each silo that you expect.
    /// </summary>
    public int Queues { get; set; } = 8;

    /// <summary>
    /// A delivered event is kept for rewinding until it is this old, unless <see cref="RetentionBytesPerQueue"/> removes it earlier.
    /// Default: one day. Undelivered events are never removed.
    /// </summary>
    public TimeSpan RetentionTime { get; set; } = TimeSpan.FromDays(1);

    /// <summary>The bytes of delivered events that each queue keeps for rewinding. Default: 16 MiB.</summary>
    public long RetentionBytesPerQueue { get; set; } = 16 << 20;

    /// <summary>
    /// An event is set aside when a subscriber has failed on it for this time. Default: one minute. The time starts again if the
    /// subscriber or the store was unreachable. It is the default of Orleans' <c>StreamPullingAgentOptions.MaxEventDeliveryTime</c>.
    /// </summary>
    public TimeSpan MaxDeliveryTime { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether a write of an <c>IPersistentState</c> commits the event of a handler that has changed the state or has caused the write,
    /// instead of waiting. Default: false. Set it if handlers change their state, and then wait for a lock or a timer's write. If such a
    /// handler fails afterwards, its event is set aside; a crash loses the rest of its work.
    /// </summary>
    public bool CommitEventsEarly { get; set; }

    /// <summary>The key of the <see cref="Clerk.IClerk"/> in the host's services. Default: null, for the one without a key.</summary>
    public object? ClerkKey { get; set; }
}

using System.Collections;
using Orleans.Streams;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>The streams of a pulling agent, and its registrations as their producer. All members run on the agent's scheduler.</summary>
/// <remarks>
/// A registration is a state in <c>PubSubStore</c>, through which the agent learns of new subscribers. Orleans ends it only when the agent
/// stops. This class releases it when a stream without explicit subscribers is quiet. The stream's next record then registers it again.
/// </remarks>
/// <param name="pubSub">The explicit subscriptions; null if the provider has none.</param>
/// <param name="agent">The agent.</param>
/// <param name="streams">The agent's streams.</param>
/// <param name="tryDrop">Makes the agent forget a stream, unless a subscriber still needs an event.</param>
/// <param name="time">The clock.</param>
internal sealed class StreamRegistrations(
    IStreamPubSub? pubSub, GrainId agent, IDictionary streams, Func<QualifiedStreamId, bool> tryDrop, TimeProvider time)
{
    /// <summary>The streams of a queue from which on the agent forgets quiet ones. Orleans would keep them for half an hour.</summary>
    public const int MostStreams = 2048;

    /// <summary>The time without a record after which a stream is quiet.</summary>
    public static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(20);

    private const int ReleasesAtOnce = 32;
    private readonly Dictionary<QualifiedStreamId, Entry> _entries = [];
    private Task _pass = Task.CompletedTask;
    private long _passedAt = time.GetTimestamp();

    /// <summary>Records that a stream is in use.</summary>
    /// <returns>Whether its subscribers must be looked up again.</returns>
    public bool Use(QualifiedStreamId stream) => Touch(stream).IsReleased;

    /// <summary>Records that a stream has an explicit subscriber.</summary>
    public void AddSubscriber(QualifiedStreamId stream) => Touch(stream).HasSubscribers = true;

    /// <summary>Whether <c>PubSubStore</c> may have the agent as the stream's producer.</summary>
    public bool IsStored(QualifiedStreamId stream) => _entries.GetValueOrDefault(stream)?.IsStored == true;

    /// <summary>Registers the agent, and returns the stream's explicit subscriptions.</summary>
    public async Task<ISet<PubSubSubscriptionState>> RegisterAsync(QualifiedStreamId stream)
    {
        Entry entry = Touch(stream);
        (entry.IsReleased, entry.IsRegistering) = (false, true);
        try
        {
            // Calls to a grain can overtake each other.
            await entry.Release;
            entry.IsStored = true;
            ISet<PubSubSubscriptionState> found = await pubSub!.RegisterProducer(stream, agent);
            entry.HasSubscribers |= found.Count > 0;
            return found;
        }
        finally
        {
            (entry.IsRegistering, entry.UsedAt) = (false, time.GetTimestamp());
        }
    }

    /// <summary>Begins to release quiet streams, if that is due.</summary>
    /// <param name="isStopping">Whether the agent is shutting down. Its successor on this silo has the same id.</param>
    /// <returns>The end of that work. It never fails.</returns>
    public Task Update(Func<bool> isStopping)
    {
        if (!_pass.IsCompleted || time.GetElapsedTime(_passedAt) < QuietTime / 4) return _pass;
        _passedAt = time.GetTimestamp();
        return _pass = PassAsync(isStopping);
    }

    private Entry Touch(QualifiedStreamId stream)
    {
        if (!_entries.TryGetValue(stream, out Entry? entry)) _entries[stream] = entry = new Entry();
        entry.UsedAt = time.GetTimestamp();
        return entry;
    }

    private bool IsDue(QualifiedStreamId stream, Entry entry) => !entry.IsRegistering && time.GetElapsedTime(entry.UsedAt) >= QuietTime
        && (!streams.Contains(stream) || (!entry.HasSubscribers && (entry.IsStored || _entries.Count > MostStreams)));

    private async Task PassAsync(Func<bool> isStopping)
    {
        KeyValuePair<QualifiedStreamId, Entry>[] due =
            [.. _entries.Where(one => IsDue(one.Key, one.Value)).OrderBy(one => one.Value.UsedAt)];
        foreach (KeyValuePair<QualifiedStreamId, Entry>[] some in due.Chunk(ReleasesAtOnce).TakeWhile(_ => !isStopping()))
        {
            // After a failure the store is probably unavailable, and the next pass tries again.
            bool[] results = await Task.WhenAll(
                [.. some.Where(one => IsDue(one.Key, one.Value)).Select(one => one.Value.Release = ReleaseAsync(one.Key, one.Value))]);
            if (results.Length > 0 && !results.Contains(true)) return;
        }
    }

    private async Task<bool> ReleaseAsync(QualifiedStreamId stream, Entry entry)
    {
        if (entry.IsStored)
        {
            entry.IsReleased = true;
            try
            {
                await pubSub!.UnregisterProducer(stream, agent);
                entry.IsStored = false;
            }
            catch (Exception)
            {
                // Orleans logs the cause.
                return false;
            }
        }

        if (IsDue(stream, entry) && (!streams.Contains(stream) || tryDrop(stream))) _entries.Remove(stream);
        return true;
    }

    private sealed class Entry
    {
        public long UsedAt { get; set; }

        public bool HasSubscribers { get; set; }

        public bool IsRegistering { get; set; }

        public bool IsStored { get; set; }

        /// <summary>Whether the agent may miss a new subscriber.</summary>
        public bool IsReleased { get; set; }

        public Task<bool> Release { get; set; } = Task.FromResult(true);
    }
}

using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The entries of a queue's outbox that wait for a time. Times are milliseconds since 1970.</summary>
/// <remarks>
/// A key is <c>$timed/SERVICE/PROVIDER/QUEUE/DUE/{GRAIN}/NUMBER-RANDOM</c>. So an entry is in the shard of its sender's states, and a scan
/// returns the earliest one first. Values and holds are those of <see cref="QueueOutbox"/>.
/// </remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="queue">The escaped <c>SERVICE/PROVIDER/QUEUE</c>.</param>
internal sealed class TimedOutbox(IClerk clerk, string queue)
{
    private static readonly long LatestMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>The beginning of all entries' keys.</summary>
    public byte[] Prefix { get; } = Encoding.ASCII.GetBytes($"{KeyFamilies.TimedEvents.Name}{queue}/");

    /// <summary>Rounds a time up, so that no event is early.</summary>
    public static long ToDueMs(DateTimeOffset time)
    {
        bool isWhole = time.UtcTicks % TimeSpan.TicksPerMillisecond == 0;
        return Math.Clamp(time.ToUnixTimeMilliseconds() + (isWhole ? 0 : 1), 0, LatestMs);
    }

    /// <summary>The time in an entry's key; 0 if the key has none.</summary>
    public static long DueMsOf(ReadOnlySpan<byte> key)
    {
        int start = key.IndexOf("/{"u8) - QueuePosition.Digits;
        return start < 0 ? 0 : QueuePosition.FromHex(key[start..]);
    }

    /// <summary>The beginning of the keys of one time.</summary>
    public byte[] PrefixAt(long dueMs) => [.. Prefix, .. QueuePosition.ToHex(dueMs), (byte)'/'];

    /// <summary>The operations that add a grain's entries for one time.</summary>
    public IEnumerable<TransactionStep> Put(byte[] grain, long dueMs, IEnumerable<byte[]> entries) =>
        entries.Select((entry, number) => Owned.Put(QueueOutbox.NewKey(PrefixAt(dueMs), grain, number), entry));

    /// <summary>Reads one page of a range. It is empty only if the range is.</summary>
    public async Task<ScanPage> ReadAsync(KeyRange range, IReadOnlyList<ShardId>? shards, int limit, CancellationToken cancellationToken)
    {
        ScanRequest request = new() { Prefix = Prefix, From = range.From, To = range.To, Shards = shards, Limit = limit };
        while (true)
        {
            ScanPage page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            if (page.Items.Count > 0 || page.Continuation is null) return page;
            request = request with { Continuation = page.Continuation };
        }
    }

    /// <summary>Reads all entries to count their events.</summary>
    public async Task<TimedBacklog> ReadBacklogAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        long events = 0;
        DateTimeOffset oldest = now;
        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = Prefix }, cancellationToken).ConfigureAwait(false))
        {
            if (QueueOutbox.Decode(item).Records is not [var first, ..] records) continue;
            events += records.Count;

            // An event that was added for a time in the past is late only since it was added. Its record has that time.
            if (first.SentAt < oldest) oldest = first.SentAt;
        }

        return new TimedBacklog(events, now - oldest);
    }
}

/// <summary>The timed events that have not entered their queue.</summary>
/// <param name="Events">Their number.</param>
/// <param name="Lateness">The time for which the oldest one has been due; zero if none is due.</param>
internal readonly record struct TimedBacklog(long Events, TimeSpan Lateness);

using System.Text;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Decides which outbox entries a relay may move, and in which transactions. It aborts the holds of crashed writes.</summary>
internal sealed class MovePlanner(QueueOutbox outbox, KeyValueLimits limits, TimeProvider time)
{
    private const int MoveBytes = 256 << 10;
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);
    private readonly int _mostOperations = limits.MaxTransactionOperations - QueueLog.AppendOverhead;

    // Whether each hold of the current page existed after the page was read.
    private readonly Dictionary<string, bool> _holdsOfPage = [];

    // When each hold was first seen: for those of the last pass over the outbox, and for those of this one.
    private Dictionary<string, long> _heldBefore = [], _held = [];
    private bool _hasUnknown;

    /// <summary>Must follow each read of entries.</summary>
    public void BeginPage() => _holdsOfPage.Clear();

    /// <summary>Whether an entry is committed, and has a known format.</summary>
    public async ValueTask<bool> IsReadyAsync(OutboxEntry entry, CancellationToken cancellationToken)
    {
        if (entry.Records is null)
        {
            _hasUnknown = true;
            return false;
        }

        if (!entry.MayBeHeld) return true;
        string id = Encoding.ASCII.GetString(entry.Key.Span[^QueueOutbox.RandomDigits..]);
        if (_holdsOfPage.TryGetValue(id, out bool isHeld)) return !isHeld;
        OutboxHold? hold = await outbox.ReadHoldAsync(entry, cancellationToken).ConfigureAwait(false);
        _holdsOfPage[id] = hold is not null;
        if (hold is null) return true;

        _held[id] = _heldBefore.GetValueOrDefault(id, time.GetTimestamp());
        bool isAbandoned = hold.IsClosed || time.GetElapsedTime(_held[id]) >= OutboxRelay.LongestHold;
        if (isAbandoned) await hold.AbortAsync(cancellationToken).ConfigureAwait(false);
        return false;
    }

    /// <summary>Ends a pass over the outbox.</summary>
    /// <returns>The pause before the held entries are read again, because no watch reports their commit; null if none is held.</returns>
    /// <exception cref="InvalidDataException">An entry had an unknown format.</exception>
    public TimeSpan? EndPass()
    {
        (_heldBefore, _held) = (_held, _heldBefore);
        _held.Clear();
        if (_hasUnknown)
        {
            _hasUnknown = false;
            throw new InvalidDataException("Some entries have an unknown format, and their grains' events wait. Update Quorleans here.");
        }

        if (_heldBefore.Count == 0) return null;
        TimeSpan youngest = time.GetElapsedTime(_heldBefore.Values.Max());
        return TimeSpan.FromTicks(Math.Clamp(youngest.Ticks / 4, OutboxRelay.LockedPause.Ticks, LongestPause.Ticks));
    }

    /// <summary>
    /// Divides a page into chains of transactions. The chains may run at the same time, because a grain's entries are all in one of them.
    /// </summary>
    /// <param name="entries">Entries in the order of their keys, in which those of a grain are adjacent.</param>
    public IEnumerable<List<List<OutboxEntry>>> Chain(List<OutboxEntry> entries)
    {
        for (int first = 0; first < entries.Count;)
        {
            // A chain is one full transaction of whole grains, or else all transactions of its first grain.
            int end = first + Split(entries[first..]).First().Count;
            while (end > first && ContinuesGrain(end)) end--;
            if (end == first) end++;
            while (ContinuesGrain(end)) end++;
            yield return [.. Split(entries[first..end])];
            first = end;
        }

        bool ContinuesGrain(int at) => at > 0 && at < entries.Count
            && entries[at].Key.Span.StartsWith(QueueOutbox.GrainOf(entries[at - 1].Key).Span);
    }

    /// <summary>Fills transactions. An entry takes a comparison and a deletion, and each of its records two puts.</summary>
    public IEnumerable<List<OutboxEntry>> Split(List<OutboxEntry> entries)
    {
        (List<OutboxEntry> move, int operations, long bytes) = ([], 0, 0);
        foreach (OutboxEntry entry in entries)
        {
            IReadOnlyList<StreamRecord> records = entry.Records!;
            int size = records.Sum(record => record.Value.Length + outbox.Log.KeyBytesOf(record)) + (2 * entry.Key.Length);
            if (move.Count > 0 && (operations + (2 * records.Count) + 2 > _mostOperations || bytes + size > MoveBytes))
            {
                yield return move;
                (move, operations, bytes) = ([], 0, 0);
            }

            move.Add(entry);
            (operations, bytes) = (operations + (2 * records.Count) + 2, bytes + size);
        }

        if (move.Count > 0) yield return move;
    }
}

using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Lists;

/// <summary>Fills one page of a query with the states that its entries name. An instance is used once.</summary>
/// <remarks>
/// A state is read after its entry, and may have changed in between. The page then takes it at the place of its new value, if that
/// belongs to the page. So each state matches the query, the page is in order, and it keeps the states that are written most often.
/// </remarks>
/// <param name="range">The range of the cursor.</param>
/// <param name="skip">The matching states to leave out first.</param>
internal sealed class PageReader<TState>(
    GrainStates states, GrainQuery<TState> query, GrainPageOptions<TState> options, EntryCursor cursor, EntryRange range, int skip,
    CancellationToken cancellationToken)
{
    // A record has up to 1 MiB. Larger states are in parts, and are read one at a time.
    private const int RecordsAtOnce = 32, EntriesAtOnce = 1_000;
    private readonly SortedList<string, StoredState<TState>> _items = new(StringComparer.Ordinal);

    // The first version of each grain in the page, and the number of its items.
    private readonly Dictionary<GrainId, (StoredState<TState> First, int Items)> _listed = [];

    // The changed states whose new positions the page has not reached yet.
    private readonly PriorityQueue<StoredState<TState>, string> _ahead = new(StringComparer.Ordinal);
    private EntryRange _afterSkipped = range;
    private int _toSkip = skip;
    private int _rejected;
    private long _bytes;
    private string _position = "";

    private StateIndexes Indexes => states.Indexes;

    private bool MustEnd => _items.Count == options.Limit || _rejected == options.MaxRejected || _bytes >= GrainStates.MaxPageBytes;

    public async Task<GrainPage<StoredState<TState>>> ReadAsync()
    {
        if (options.Where is null)
        {
            // Each entry matches, so the skipped states need not be read.
            List<IndexEntry> skipped = await cursor.ReadAsync(_toSkip, cancellationToken).ConfigureAwait(false);
            if (skipped.Count > 0) _afterSkipped = _afterSkipped.StartAfter(skipped[^1].Position);
            _toSkip = 0;
        }

        do
        {
            // With a selective predicate, the batches grow with the rejected states. That saves scans, which ask every shard.
            int wanted = Math.Min(options.Limit - _items.Count + _toSkip + _rejected, EntriesAtOnce);
            List<IndexEntry> entries = await cursor.ReadAsync(wanted, cancellationToken).ConfigureAwait(false);
            bool hasHandledAll = await HandleAsync(entries).ConfigureAwait(false);
            if (!hasHandledAll || await cursor.HasMoreAsync(cancellationToken).ConfigureAwait(false)) continue;

            OfferStatesAhead(query.Range.To);
            if (_ahead.Count == 0) return new([.. _items.Values], null);
        }
        while (!MustEnd);

        string token = new PageToken(_position, _toSkip).Encode(Indexes.Queries.DefinitionOf(query.Index), query.Range);
        return new([.. _items.Values], token) { IsPartial = _items.Count < options.Limit };
    }

    /// <returns>False if the page has ended before the last entry.</returns>
    private async Task<bool> HandleAsync(List<IndexEntry> entries)
    {
        foreach (IndexEntry[] batch in entries.Chunk(RecordsAtOnce))
        {
            if (MustEnd) return false;

            // The query ends with a check of the catalog. Beside the records, that check needs no round trip of its own.
            Task<Candidate[]> reading = Task.WhenAll(batch.Select(ReadRecordAsync));
            await Task.WhenAll(reading, cursor.ConfirmAsync(cancellationToken)).ConfigureAwait(false);
            foreach (Candidate candidate in await reading.ConfigureAwait(false))
            {
                OfferStatesAhead(candidate.Entry.Position);
                if (MustEnd) return false;
                await HandleAsync(candidate).ConfigureAwait(false);
                _position = candidate.Entry.Position;
            }
        }

        return true;
    }

    private async Task<Candidate> ReadRecordAsync(IndexEntry entry)
    {
        GrainId grain = entry.Grain;
        StateKey key = Indexes.Keys.Of(grain, query.Index.StateName);
        GetResult found = await Indexes.Clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
        StateRecord record = found.Found ? StateRecord.Decode(key, found.Value) : default;
        return new Candidate(entry, grain, key, record, found.Version);
    }

    private async ValueTask HandleAsync(Candidate candidate)
    {
        (StateETag etag, ReadOnlyMemory<byte>? content) = await ReadContentAsync(candidate).ConfigureAwait(false);
        if (content is not { } bytes)
        {
            _rejected++;
            return;
        }

        StoredState<TState> stored =
            await states.ParseAsync<TState>(candidate.Grain, candidate.Key, bytes, etag, cancellationToken).ConfigureAwait(false);
        string[] values = Indexes.Functions.TryValuesOf(query.Index, stored.State, out string? failure)
            ?? throw IndexQueries.CannotIndex(query.Index, candidate.Key, failure);
        if (HasValueOfEntry(candidate, values))
        {
            Offer(candidate.Entry.Position, stored, bytes.Length);
            return;
        }

        // Usually a write has replaced the entry. If none has, the function has changed, and the list must not hide the state.
        if (await Indexes.HasOtherEntriesAsync(query.Index, cursor.IndexId, candidate.Key, cancellationToken).ConfigureAwait(false))
            throw IndexQueries.Mismatch(query.Index, candidate.Key);
        HandleChanged(candidate, values, stored, bytes.Length);
    }

    private void HandleChanged(Candidate candidate, string[] values, StoredState<TState> stored, int bytes)
    {
        int prefixLength = IndexKeys.Entries(cursor.IndexId).Length;
        IEnumerable<string> positions = values.Select(value => IndexKeys.Entry(cursor.IndexId, value, candidate.Key)[prefixLength..]);
        if (positions.Where(query.Range.Contains).ToList() is not [string position])
        {
            // The state has left the query, or it is unknown which of its values has replaced the entry.
            _rejected++;
        }
        else if (string.CompareOrdinal(position, candidate.Entry.Position) < 0)
        {
            Offer(position, stored, bytes);
        }
        else
        {
            // The state counts towards the page's bounds now, so that they limit this queue, too.
            _ahead.Enqueue(stored, position);
            _bytes += bytes;
            _rejected++;
        }
    }

    private void OfferStatesAhead(string end)
    {
        while (!MustEnd && _ahead.TryPeek(out _, out string? position) && string.CompareOrdinal(position, end) <= 0)
        {
            Offer(position, _ahead.Dequeue(), bytes: 0);
            _position = position;
        }
    }

    private void Offer(string position, StoredState<TState> stored, int bytes)
    {
        bool isNew = _afterSkipped.Contains(position) && !_items.ContainsKey(position) && !IsListedInFull(stored);
        if (!isNew || options.Where?.Invoke(stored.State) == false)
        {
            _rejected++;
        }
        else if (_toSkip > 0)
        {
            _toSkip--;
            _afterSkipped = _afterSkipped.StartAfter(position);
        }
        else
        {
            _items.Add(position, stored);
            (StoredState<TState> first, int items) = _listed.GetValueOrDefault(stored.GrainId, (stored, 0));
            _listed[stored.GrainId] = (first, items + 1);
            _bytes += bytes;
        }
    }

    // A state that changes between two reads of one page can be met at its old place and at its new one. It gets no more items than
    // one of its versions has values in the query.
    private bool IsListedInFull(StoredState<TState> stored)
    {
        if (!_listed.TryGetValue(stored.GrainId, out (StoredState<TState> First, int Items) listed)) return false;
        bool hasChanged = listed.First.ETag != stored.ETag;
        return hasChanged && listed.Items >= Math.Max(CountSelectedValues(listed.First), CountSelectedValues(stored));
    }

    private int CountSelectedValues(StoredState<TState> stored)
    {
        string[] values = Indexes.Functions.TryValuesOf(query.Index, stored.State, out _) ?? [];
        return values.Count(value => query.Range.Contains(value + IndexKeys.ValueEnd));
    }

    private async ValueTask<(StateETag ETag, ReadOnlyMemory<byte>? Content)> ReadContentAsync(Candidate candidate)
    {
        StateRecord record = candidate.Record;
        if (!record.Exists) return default;
        if (record.IsInParts) return await Indexes.Store.ReadAsync(candidate.Key, cancellationToken).ConfigureAwait(false);
        return (record.ETag(candidate.Version), record.Content);
    }

    private bool HasValueOfEntry(Candidate candidate, string[] values)
    {
        string stored = candidate.Entry.Value;
        if (values.Contains(stored)) return true;

        string corrected = query.Index.Comparable(stored);
        return values.Contains(corrected) && query.Range.Contains(corrected + IndexKeys.ValueEnd);
    }

    private sealed record Candidate(IndexEntry Entry, GrainId Grain, StateKey Key, StateRecord Record, long Version);
}

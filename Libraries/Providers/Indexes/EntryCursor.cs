using Quorleans.Clerk;

namespace Quorleans.Providers.Indexes;

/// <summary>One value of one state in an index.</summary>
/// <param name="Position">The entry's key without the prefix <see cref="IndexKeys.Entries"/>.</param>
/// <param name="Identity">The state's key without hashes, if the position has any; otherwise empty.</param>
internal readonly record struct IndexEntry(string Position, ReadOnlyMemory<byte> Identity)
{
    public GrainId Grain => IndexKeys.GrainOf(Identity.IsEmpty ? Position : IndexKeys.Text(Identity));

    /// <summary>The encoded value.</summary>
    public string Value => Position[..(Position.IndexOf('{', StringComparison.Ordinal) - 1)];
}

/// <summary>Reads a range of an index in order. The computed values of pending states replace their stored entries.</summary>
internal sealed class EntryCursor
{
    private const int MaxScanItems = 10_000;
    private readonly StateIndexes _indexes;
    private readonly CatalogIndex _index;
    private readonly IReadOnlyDictionary<string, Evaluation?>? _pending;
    private readonly string _prefix;
    private readonly Queue<IndexEntry> _stored = [];
    private readonly Queue<IndexEntry> _computed;
    private ScanRequest? _nextScan;
    private bool _isConfirmed;

    /// <param name="index">The index, as the catalog listed it before the pending states were read.</param>
    /// <param name="pending">The pending states by the tails of their keys; null if the catalog excludes any.</param>
    public EntryCursor(StateIndexes indexes, CatalogIndex index, IReadOnlyDictionary<string, Evaluation?>? pending, EntryRange range)
    {
        _indexes = indexes;
        _index = index;
        _pending = pending;
        _prefix = IndexKeys.Entries(index.Id);
        IEnumerable<IndexEntry> computed =
            from state in pending?.Values.OfType<Evaluation>() ?? []
            from value in state.Values!
            let position = IndexKeys.Entry(index.Id, value, state.Key)[_prefix.Length..]
            where range.Contains(position)
            select new IndexEntry(position, state.Key.Identity);
        _computed = new(computed.OrderBy(static entry => entry.Position, StringComparer.Ordinal));
        if (!range.IsEmpty) _nextScan = new() { From = IndexKeys.Bytes(_prefix + range.From), To = IndexKeys.Bytes(_prefix + range.To) };
    }

    public string IndexId => _index.Id;

    /// <summary>Reads the next entries. It returns fewer only at the end of the range.</summary>
    public async Task<List<IndexEntry>> ReadAsync(int count, CancellationToken cancellationToken)
    {
        List<IndexEntry> entries = [];
        while (entries.Count < count)
        {
            // One further entry saves HasMoreAsync a scan.
            await FillAsync(count - entries.Count + 1, cancellationToken).ConfigureAwait(false);
            if (!QueueOfNextEntry().TryDequeue(out IndexEntry entry)) break;
            entries.Add(entry);
        }

        return entries;
    }

    public async ValueTask<bool> HasMoreAsync(CancellationToken cancellationToken)
    {
        await FillAsync(1, cancellationToken).ConfigureAwait(false);
        return QueueOfNextEntry().Count > 0;
    }

    /// <summary>Checks in the catalog that the index was complete during all scans so far.</summary>
    /// <returns>False if the index was removed, or a state may have become pending unnoticed.</returns>
    public async Task<bool> ConfirmAsync(CancellationToken cancellationToken)
    {
        if (_isConfirmed) return true;
        Catalog catalog = await _indexes.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false);
        if (catalog.Find(_index.Id) is not { } now) return false;
        _isConfirmed = _pending is not null || now.Round == _index.Round;
        return _isConfirmed;
    }

    private Queue<IndexEntry> QueueOfNextEntry()
    {
        if (!_computed.TryPeek(out IndexEntry computed)) return _stored;
        if (!_stored.TryPeek(out IndexEntry stored)) return _computed;
        return string.CompareOrdinal(stored.Position, computed.Position) < 0 ? _stored : _computed;
    }

    private async ValueTask FillAsync(int wanted, CancellationToken cancellationToken)
    {
        int pendingStates = _pending?.Count ?? 0;
        while (_stored.Count == 0 && _nextScan is not null)
        {
            ScanRequest request = _nextScan with { Limit = Math.Min(wanted + pendingStates, MaxScanItems) };
            ScanPage page = await _indexes.Clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            _isConfirmed = false;
            _nextScan = page.Continuation is null ? null : request with { Continuation = page.Continuation };
            foreach (ScanItem item in page.Items)
            {
                string position = IndexKeys.Text(item.Key[_prefix.Length..]);
                bool isOutdated = pendingStates > 0 && _pending!.ContainsKey(IndexKeys.Tail(position));
                if (!isOutdated) _stored.Enqueue(new IndexEntry(position, item.Value));
            }
        }
    }
}

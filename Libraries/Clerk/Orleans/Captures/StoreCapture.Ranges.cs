using System.Runtime.CompilerServices;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

// Reads of keys, wherever they are.
public sealed partial class StoreCapture
{
    // The product's own keys begin with "$" and a letter.
    private static readonly KeyRange SystemRange = new("$a"u8.ToArray(), "${"u8.ToArray());

    /// <summary>Reads a key from the capture.</summary>
    /// <returns>The value and its version, or not found (version 0).</returns>
    /// <exception cref="InvalidOperationException">The capture was dropped; see <see cref="ScanAsync"/>.</exception>
    public async Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        await foreach (ScanItem item in ReadAsync(KeyRange.OfKey(key.Span), isReverse: false, CaptureContent.Items, cancellationToken).ConfigureAwait(false))
            return new GetResult(true, item.Value, item.Version);
        return default;
    }

    /// <summary>Reads keys of all shards from the capture, in byte order.</summary>
    /// <param name="scan">The keys; null for all.</param>
    /// <exception cref="InvalidOperationException">The node that held the capture was restarted, or nothing was read for a minute: capture the store again.</exception>
    public async IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan? scan = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        scan ??= new CaptureScan();
        CaptureContent content = scan.KeysOnly ? CaptureContent.Keys : CaptureContent.Items;
        IAsyncEnumerable<ScanItem> items = scan.MayGoByShard
            ? _parts.ToAsyncEnumerable()
                .SelectMany(part => ReadAsync(part, scan.Range, scan.IsReverse, content, mayGoByShard: true, cancellationToken))
            : ReadAsync(scan.Range, scan.IsReverse, content, cancellationToken);
        await foreach (ScanItem item in items.ConfigureAwait(false))
            if (scan.ShowsSystemKeys || !SystemKeys.Contains(item.Key.Span)) yield return item;
    }

    /// <summary>Counts keys of the capture. Only numbers are transferred.</summary>
    /// <param name="scan">The keys; null for all.</param>
    /// <exception cref="InvalidOperationException">The capture was dropped; see <see cref="ScanAsync"/>.</exception>
    public async Task<long> CountAsync(CaptureScan? scan = null, CancellationToken cancellationToken = default)
    {
        scan ??= new CaptureScan();
        KeyRange range = scan.Range;
        long count = await CountAsync(range, cancellationToken).ConfigureAwait(false);
        if (scan.ShowsSystemKeys) return count;

        // Users' keys may lie between the reserved names. So each name is found by its first key, and the nodes count its keys.
        KeyRange rest = range.Intersect(SystemRange);
        while (await FindReservedAsync(rest, cancellationToken).ConfigureAwait(false) is { } reserved)
        {
            count -= await CountAsync(range.Intersect(reserved), cancellationToken).ConfigureAwait(false);
            rest = new KeyRange(reserved.To, rest.To);
        }

        return count;
    }

    /// <summary>Returns all keys of the first reserved name in a range; null if the range has no reserved key.</summary>
    /// <summary>Reads a range of one shard with the versions, reserved keys included.</summary>
    internal IAsyncEnumerable<ScanItem> ScanShardAsync(int shard, KeyRange range, CancellationToken cancellationToken)
    {
        Part part = _parts.First(part => part.Shards.Any(report => report.Shard == shard));
        part = part with { Shards = [.. part.Shards.Where(report => report.Shard == shard)] };
        return ReadAsync(part, range, isReverse: false, CaptureContent.Items, mayGoByShard: false, cancellationToken);
    }

    private async Task<KeyRange?> FindReservedAsync(KeyRange range, CancellationToken cancellationToken)
    {
        await foreach (ScanItem item in ReadAsync(range, isReverse: false, CaptureContent.Keys, cancellationToken).ConfigureAwait(false))
            if (SystemKeys.NameLength(item.Key.Span) is > 0 and int length) return KeyRange.OfPrefix(item.Key.Span[..length]);
        return null;
    }

    private async Task<long> CountAsync(KeyRange range, CancellationToken cancellationToken) =>
        (await Task.WhenAll(_parts.Select(part => CountAsync(part, range, cancellationToken))).ConfigureAwait(false)).Sum();

    private async Task<long> CountAsync(Part part, KeyRange range, CancellationToken cancellationToken)
    {
        long count = 0;
        while (!range.IsEmpty)
        {
            CaptureRangePage page = await AskAsync(part, range, isReverse: false, CaptureContent.Count, cancellationToken)
                .ConfigureAwait(false);
            count += page.Count;
            if (page.Next is null) break;
            range = new KeyRange(page.Next, range.To);
        }

        return count;
    }

    // Each group's items come in order; here they are merged.
    private async IAsyncEnumerable<ScanItem> ReadAsync(KeyRange range, bool isReverse, CaptureContent content, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        PriorityQueue<IAsyncEnumerator<ScanItem>, ReadOnlyMemory<byte>> next = new(Comparer<ReadOnlyMemory<byte>>.Create(
            isReverse ? static (left, right) => right.Span.SequenceCompareTo(left.Span) : static (left, right) => left.Span.SequenceCompareTo(right.Span)));
        try
        {
            foreach (Part part in _parts)
            {
                IAsyncEnumerator<ScanItem> items =
                    ReadAsync(part, range, isReverse, content, mayGoByShard: false, cancellationToken)
                        .GetAsyncEnumerator(cancellationToken);
                if (await items.MoveNextAsync().ConfigureAwait(false)) next.Enqueue(items, items.Current.Key);
                else await items.DisposeAsync().ConfigureAwait(false);
            }

            while (next.TryDequeue(out IAsyncEnumerator<ScanItem>? items, out _))
            {
                yield return items.Current;
                if (await items.MoveNextAsync().ConfigureAwait(false)) next.Enqueue(items, items.Current.Key);
                else await items.DisposeAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            foreach ((IAsyncEnumerator<ScanItem> items, _) in next.UnorderedItems) await items.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async IAsyncEnumerable<ScanItem> ReadAsync(
        Part part, KeyRange range, bool isReverse, CaptureContent content, bool mayGoByShard,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<CaptureRangePage>? ahead = null;
        (List<ScanItem> items, Queue<ShardReport> shards, KeyRange whole) = ([], [], range);
        try
        {
            for (bool isFirst = true, isEnd = range.IsEmpty; !isEnd; isFirst = false)
            {
                CaptureRangePage page = await (ahead ?? AskAsync(part, range, isReverse, content, cancellationToken)).ConfigureAwait(false);
                items.Clear();
                for (int at = 0; at < page.Items!.Length;)
                {
                    (ScanItem item, at) = ReadScanItem(page.Items, at);
                    items.Add(item);
                }

                if (items is [.., var last]) range = isReverse ? new(range.From, last.Key) : new((byte[])[.. last.Key.Span, 0], range.To);
                isEnd = page.IsEnd || range.IsEmpty;

                // For each merged page, the node decompresses blocks of all shards. So a long range begins again, shard by shard.
                if (mayGoByShard && !isEnd && part.Shards.Count > 1) (items, shards, isEnd) = ([], new(part.Shards), true);
                if (isEnd && shards.Count > 0) (part, range, isEnd) = (part with { Shards = [shards.Dequeue()] }, whole, false);

                // The node reads the next page while the caller works on these values. Many callers stop within the first.
                ahead = isFirst || isEnd || content == CaptureContent.Keys ? null : AskAsync(part, range, isReverse, content, stop.Token);
                foreach (ScanItem item in items) yield return item;
            }
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            if (ahead is Task unread) await unread.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<CaptureRangePage> AskAsync(Part part, KeyRange range, bool isReverse, CaptureContent content, CancellationToken cancellationToken)
    {
        CaptureRange request = new(part.Ticket, [.. part.Shards.Select(static shard => shard.Shard)], range.From.ToArray(), range.To.ToArray(), content, isReverse);
        request = request with { CountsInPages = true };
        CaptureRangePage page = await ReadPageAsync(
            part, replica => replica.ReadCaptureRange(request), static page => page.Damage, cancellationToken).ConfigureAwait(false);
        return page.Items is not null ? page : throw Dropped(part);
    }

    private static (ScanItem Item, int Next) ReadScanItem(byte[] items, int at)
    {
        PayloadReader reader = new(items.AsSpan(at));
        int key = reader.Bytes().Length, keyEnd = at + reader.Position;
        long version = reader.Varint();
        int value = reader.Bytes().Length, end = at + reader.Position;
        if (reader.Failed || key == 0) throw new InvalidDataException("A captured page is malformed.");
        return (new ScanItem(items.AsMemory(keyEnd - key, key), items.AsMemory(end - value, value), version), end);
    }
}

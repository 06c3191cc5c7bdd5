namespace Quorleans.KeyValue.Store;

// The link between a base of the archive and the shards' tails.
public sealed partial class ItemCapture
{
    // The state before the capture has executed prepared transactions, after which its sums are no longer those of the store.
    private readonly StoreState _exact;

    /// <summary>Returns a page with the shard's <see cref="TailOrigin"/>, or an empty one if it has no tail.</summary>
    /// <remarks>It subtracts from the store's own sum, and reads no item that counts. So it also shows an item that a base lacks.</remarks>
    private byte[] ReadOrigin(int number)
    {
        Shard shard = _exact.Shards[number];
        if (shard.Tail is not { } tail) return [];
        UInt128 sum = shard.Items.Digest;
        foreach (TailChunk chunk in tail.Chunks) sum -= chunk.Hash;
        foreach (byte[] prefix in ArchivedKeys.Omitted)
        {
            using var scope = new CursorScope();
            ItemCursor item = shard.Cache.Seek(prefix, inclusive: true, scope, KeyRange.OfPrefix(prefix));
            for (; !item.IsEnd && item.Key.Span.StartsWith(prefix); item.Move())
            {
                ReadOnlySpan<byte> key = item.Key.Span;
                if (!item.Expires && !ArchivedKeys.Includes(key) && !ArchivedKeys.IsChunk(key))
                    sum -= ItemHash.Of(key, item.Value, item.Version);
            }
        }

        if (shard.Expiry is { } expiry)
        {
            for (CowTree<Expiry>.Cursor end = expiry.Seek([ExpiryTable.KeyRecord], inclusive: true); !end.IsEnd; end.MoveNext())
                sum -= shard.Cache.Peek(end.Key.Span[1..]).HashOf(end.Key.Span[1..]);
        }

        PayloadWriter page = new();
        page.Bytes(ArchivedKeys.Tail);
        page.Varint(shard.Revision);
        page.Bytes(new TailOrigin(_state.Shards[number].Expiry?.NowMs ?? 0, (ulong)sum - tail.Digest).Encode());
        return page.ToArray();
    }
}

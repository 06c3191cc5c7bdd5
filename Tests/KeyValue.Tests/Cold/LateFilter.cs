using Quorleans.KeyValue.Store;

namespace Quorleans.KeyValue.Tests;

/// <summary>Items whose filter is cached just after the first question, as if by a read on another thread. Only for absent keys.</summary>
internal sealed class LateFilter(StoredItems items) : StoredItems
{
    private int _questions;

    public override byte[] HighestKey => items.HighestKey;

    public override Exception? Damage => items.Damage;

    public override bool SurelyLacks(ReadOnlySpan<byte> key) => ++_questions > 1;

    public override bool IsDamage(Exception failure) => items.IsDamage(failure);

    public override Item Find(ReadOnlySpan<byte> key, int mostValueBytes) => items.Find(key, mostValueBytes);

    public override StoredCursor Seek(ReadOnlySpan<byte> key, bool inclusive, KeyRange range = default, IRemovedKeys? reader = null) =>
        items.Seek(key, inclusive, range, reader);

    public override StoredCursor SeekBelow(ReadOnlySpan<byte> bound, KeyRange range = default, IRemovedKeys? reader = null) =>
        items.SeekBelow(bound, range, reader);

    public override IDisposable Retain() => items.Retain();
}

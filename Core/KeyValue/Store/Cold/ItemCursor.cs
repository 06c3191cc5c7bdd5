using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A position among a shard's keys. It merges the tree with the items on disk, where the tree wins, and skips deleted keys. It caches
/// no item, and is valid until the shard changes. Only one copy of it may move.
/// </summary>
internal struct ItemCursor
{
    private readonly StoredCursor? _stored;
    private readonly bool _isReverse;
    private CowTree<Item>.Cursor _tree;

    // Below 0: only the tree has the key. 0: both have it. Above 0: only the disk has it.
    private int _order;

    internal ItemCursor(CowTree<Item>.Cursor tree, StoredCursor? stored, bool isReverse)
    {
        (_tree, _stored, _isReverse) = (tree, stored, isReverse);
        Settle();
    }

    /// <summary>Whether no key is left.</summary>
    public readonly bool IsEnd => _order < 0 && _tree.IsEnd;

    /// <summary>The key; never written to.</summary>
    public readonly Slice Key => _order > 0 ? _stored!.Key : _tree.Key;

    /// <summary>The length of the value.</summary>
    public readonly int Length => _order > 0 ? _stored!.Length : _tree.Value.Length;

    /// <summary>The item's version.</summary>
    public readonly long Version => _order > 0 ? _stored!.Version : _tree.Value.Version;

    /// <summary>Whether the key has an end. Such keys never leave the tree.</summary>
    public readonly bool Expires => _order <= 0 && _tree.Value.Expires;

    /// <summary>The value. A long one is read from the disk only here.</summary>
    public readonly ReadOnlySpan<byte> Value
    {
        get
        {
            if (_order <= 0 && !_tree.Value.IsHead) return _tree.Value.Value;
            Invariant.Check(_order >= 0 && _stored!.Version == Version, "the value of a key is neither in memory nor on disk");
            return _stored.Item.Value;
        }
    }

    /// <summary>Moves to the next key in the cursor's direction.</summary>
    public void Move()
    {
        Step();
        Settle();
    }

    private void Step()
    {
        if (_order >= 0) _stored!.Move();
        if (_order > 0) return;
        if (_isReverse) _tree.MovePrevious();
        else _tree.MoveNext();
    }

    private void Settle()
    {
        // The cursor on disk skips the keys of these marks itself.
        if (!_tree.IsEnd && _tree.Value.IsMark) _tree.SkipMarks(static item => item.IsMark, _isReverse);
        if (_stored is null || _stored.IsEnd) _order = -1;
        else if (_tree.IsEnd) _order = 1;
        else _order = Math.Sign(_tree.Key.Span.SequenceCompareTo(_stored.Key.Span)) * (_isReverse ? -1 : 1);
    }
}

/// <summary>Closes the cursors on disk that a read has opened.</summary>
internal sealed class CursorScope : IDisposable
{
    private List<StoredCursor>? _open;

    internal StoredCursor Add(StoredCursor cursor)
    {
        (_open ??= []).Add(cursor);
        return cursor;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_open is null) return;
        foreach (StoredCursor cursor in _open) cursor.Dispose();
        _open = null;
    }
}

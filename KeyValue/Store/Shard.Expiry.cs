using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Keys that expire, and leases. An expired key has no value for any operation, even if it is still stored. <see cref="PassTime"/> removes such keys,
/// a limited number with each entry.
/// </summary>
internal sealed partial class Shard
{
    private ExpiryTable? _expiry;

    /// <summary>The log time of the operation that is being applied.</summary>
    private long _timeMs;

    /// <summary>When a transaction is rehearsed on a copy: the shard from which the keys were copied.</summary>
    private Shard? _origin;

    /// <summary>The keys that expire; null if there are none.</summary>
    public ExpiryTable? Expiry => _expiry;

    private ExpiryTable Ends => _expiry ??= _origin?._expiry?.Clone() ?? new ExpiryTable(1, _timeMs);

    /// <summary>Whether a key has expired.</summary>
    /// <param name="key">The key.</param>
    /// <param name="item">Its item.</param>
    public bool IsOver(ReadOnlySpan<byte> key, in Item item) => item.Expires && _expiry!.IsOver(key) && !IsLocked(key);

    /// <summary>Whether the key at a cursor has expired.</summary>
    public bool IsOver(in ItemCursor cursor) => cursor.Expires && _expiry!.IsOver(cursor.Key.Span) && !IsLocked(cursor.Key.Span);

    /// <summary>The number of keys that have expired and are not removed yet. It does not read the disk.</summary>
    public int CountOver()
    {
        if (_expiry is null) return 0;
        int count = 0;
        for (CowTree<Expiry>.Cursor cursor = _expiry.Seek([ExpiryTable.KeyRecord], inclusive: true); !cursor.IsEnd; cursor.MoveNext())
        {
            ReadOnlySpan<byte> key = cursor.Key.Span[1..];
            if (_expiry.IsOver(key) && !IsLocked(key)) count++;
        }

        return count;
    }

    /// <inheritdoc/>
    public void ExpireAfter(ReadOnlySpan<byte> key, long timeToLiveMs)
    {
        ExpiryTable ends = Ends;
        Bind(key, ends, ends.EndAfter(_timeMs, timeToLiveMs), 0);
    }

    /// <inheritdoc/>
    public bool HasLease(long lease) => (_expiry ?? _origin?._expiry)?.HasLease(lease) == true;

    /// <inheritdoc/>
    public void Attach(ReadOnlySpan<byte> key, long lease) => Bind(key, Ends, 0, lease);

    /// <inheritdoc/>
    public bool TryKeepLease(long lease, long timeToLiveMs)
    {
        if (timeToLiveMs == 0 && _expiry is null && _origin?._expiry is null) return false;
        return Ends.TryKeep(lease, _timeMs, timeToLiveMs);
    }

    /// <inheritdoc/>
    public bool TryEndLease(long lease)
    {
        if (_expiry?.TryEnd(lease) != true) return false;
        RemoveOver(ExpiryTable.RemovedAtOnce);
        return true;
    }

    /// <summary>Advances the shard's own time, and removes expired keys.</summary>
    /// <param name="logMs">The entry's log time.</param>
    /// <param name="passed">The time that the leader has measured.</param>
    /// <param name="limit">The maximum number of keys to remove.</param>
    public void PassTime(long logMs, in TimePassed passed, int limit)
    {
        _timeMs = logMs;
        if (_expiry is null) return;
        _expiry.Advance(logMs, passed.SinceMs, passed.ElapsedMs);
        KeepHeldLeases(_expiry);
        RemoveOver(limit);
    }

    /// <summary>Continues the shard's time in this group's log.</summary>
    /// <param name="logMs">The log time of the activation.</param>
    public void RebaseTime(long logMs) => _expiry?.Rebase(logMs);

    /// <summary>Sets the shard's own time from a snapshot or another group's copy.</summary>
    public void ImportTime(long nowMs, long atMs)
    {
        if (_expiry is null || _expiry.IsEmpty) _expiry = new ExpiryTable(nowMs, atMs);
    }

    /// <summary>Adds a record from a snapshot or another group's copy. The keys and <see cref="ImportTime"/> must come first.</summary>
    /// <returns>False if it is malformed, exists already or has no key.</returns>
    public bool TryImportExpiry(ReadOnlySpan<byte> record, in Expiry expiry)
    {
        if (_expiry is not { } ends || !ends.TryImport(record, expiry, out ReadOnlySpan<byte> key)) return false;
        if (key.IsEmpty) return true;
        if (IsPartial) Require(key, needsValue: false);
        ref Item item = ref _data.FindForUpdate(key);
        if (Unsafe.IsNullRef(in item) || item.IsMark) return false;
        item.Expires = true;
        return true;
    }

    private void Bind(ReadOnlySpan<byte> key, ExpiryTable ends, long endMs, long lease)
    {
        ref Item item = ref _data.FindForUpdate(key);
        if (item.Expires) ends.Drop(key);
        ends.Add(key, endMs, lease);
        item.Expires = true;
    }

    private void Unbind(ReadOnlySpan<byte> key, ref Item item)
    {
        item.Expires = false;
        DropEnd(key);
    }

    private void DropEnd(ReadOnlySpan<byte> key)
    {
        _expiry!.Drop(key);
        if (_expiry.IsEmpty) _expiry = null;
    }

    private bool RemoveIfOver(ReadOnlySpan<byte> key, in Item item)
    {
        if (!IsOver(key, item)) return false;
        Remove(key, item);
        return true;
    }

    private void RemoveOver(int limit)
    {
        while (_expiry?.NextOver(ref limit) is { } key)
        {
            // A transaction that has read the key may still be committed.
            if (IsLocked(key)) KeepLocked(_expiry, key);
            else Remove(key, _data.Find(key));
        }

        if (_expiry is { IsEmpty: true }) _expiry = null;
    }
}

using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>Reads and changes keys. Every change of a key by an operation goes through <see cref="Changed"/>.</summary>
internal sealed partial class Shard
{
    private const int MostHeadroomBytes = 128 << 10;

    /// <summary>Set during an operation that reads only versions, so that heads are enough.</summary>
    private bool _readsHeads;

    /// <inheritdoc/>
    public long Read(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value) => Read(key, !_readsHeads, out value);

    /// <summary>Reads a key's version, and its value if that is needed or in memory.</summary>
    public long Read(ReadOnlySpan<byte> key, bool needsValue, out ReadOnlySpan<byte> value)
    {
        ref readonly Item item = ref Find(key, needsValue);
        if (Unsafe.IsNullRef(in item) || IsOver(key, item))
        {
            value = default;
            return 0;
        }

        value = item.IsHead ? default : item.Value;
        return item.Version;
    }

    /// <inheritdoc/>
    public long Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value, keepsEnd: false);

    /// <inheritdoc/>
    public long Update(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value, keepsEnd: true);

    private long Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool keepsEnd)
    {
        if (IsPartial) Require(key, needsValue: false);
        ref Item item = ref _data.GetOrAdd(key, out bool exists);
        if (item.IsMark) (item, exists) = (new Item { Buffer = [] }, false);
        if (item.Expires)
        {
            // The recorded changes must show that the old value ended.
            if (RemoveIfOver(key, item)) return Set(key, value, keepsEnd);
            if (!keepsEnd) Unbind(key, ref item);
        }

        if (exists) Forget(key, item);
        bool reuse = exists && item.Version > _sharedRevision && !item.IsPaged && !item.IsHead && Fits(value.Length, item.Buffer.Length);
        if (reuse) value.CopyTo(item.Buffer);
        else item.Buffer = value.ToArray();
        item.Offset = 0;
        item.Length = value.Length;
        return Changed(ChangeKind.Put, key, value, ref item);
    }

    /// <inheritdoc/>
    public bool TryAppend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, out long version)
    {
        if (IsPartial) Require(key, needsValue: true);
        ref Item item = ref _data.FindForUpdate(key);
        if (Unsafe.IsNullRef(in item) || item.IsMark)
        {
            version = value.Length > maxBytes ? 0 : Set(key, value);
            return version > 0;
        }

        if (RemoveIfOver(key, item)) return TryAppend(key, value, maxBytes, out version);
        version = item.Version;
        long sum = (long)item.Length + value.Length;
        if (sum > maxBytes) return false;
        Forget(key, item);
        bool mine = item.Version > _sharedRevision && !item.IsPaged;
        if (!mine || sum > item.Buffer.Length)
        {
            var buffer = new byte[Math.Min(maxBytes, sum + HeadroomOf(sum))];
            item.Value.CopyTo(buffer);
            item.Buffer = buffer;
            item.Offset = 0;
        }

        value.CopyTo(item.Buffer.AsSpan(item.Length));
        item.Length = (int)sum;
        version = Changed(ChangeKind.Append, key, value, ref item);
        return true;
    }

    /// <summary>The free space for appends in the new buffer of a value. One transaction may grow many long values at once.</summary>
    public static long HeadroomOf(long length) => Math.Min(length / 2, MostHeadroomBytes);

    /// <inheritdoc/>
    public bool Remove(ReadOnlySpan<byte> key)
    {
        if (IsPartial) Require(key, needsValue: false);
        ref readonly Item item = ref Peek(key);
        if (Unsafe.IsNullRef(in item) || RemoveIfOver(key, item)) return false;
        Remove(key, item);
        return true;
    }

    private void Remove(ReadOnlySpan<byte> key, in Item item)
    {
        Forget(key, item);
        Bytes -= key.Length;
        if (item.Expires) DropEnd(key);
        if (IsPartial) _data.FindForUpdate(key) = Item.Mark(Revision + 1);
        else _data.Remove(key);
        Changed(ChangeKind.Delete, key, default, ref Unsafe.NullRef<Item>());
    }

    /// <summary>Subtracts a key's old value from the sums, before it is overwritten or removed.</summary>
    private void Forget(ReadOnlySpan<byte> key, in Item item)
    {
        Digest -= item.HashOf(key);
        Bytes -= item.Length;
        ForgetMemory(key, item);
    }

    /// <summary>Gives a change its revision and records it for watches. Every change of a key calls this method after the change.</summary>
    /// <param name="kind">The kind of change.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value, or the appended bytes.</param>
    /// <param name="item">The key's item; a null reference if it was removed.</param>
    /// <returns>The revision.</returns>
    private long Changed(ChangeKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ref Item item)
    {
        long revision = ++Revision;
        if (Unsafe.IsNullRef(ref item))
        {
            _removedAt = revision;
            Keys--;
            List(key, 0, 0);
        }
        else
        {
            bool isNew = item.Version == 0;
            if (isNew) Keys++;
            List(key, item.Version, item.MemoryBytes);
            item.Version = revision;
            Bytes += item.Length + (isNew ? key.Length : 0);
            _valueBytes += item.MemoryBytes;
            Digest += StrongHash.OfItem(key, item.Value, revision);
        }

        Recorder?.Add(Id, kind, revision, key, value);
        return revision;
    }

    /// <summary>Executes an operation on one key.</summary>
    private OperationReply ExecuteOnKey(in OperationView operation, int maxValueBytes)
    {
        // Several threads may read one clone, so only a write sets the flag.
        if (operation.Kind is not (OperationKind.CompareAndSet or OperationKind.PutIfAbsent))
            return OperationTable.Execute(this, operation, maxValueBytes);
        _readsHeads = true;
        try
        {
            return OperationTable.Execute(this, operation, maxValueBytes);
        }
        finally
        {
            _readsHeads = false;
        }
    }

    /// <summary>Whether to reuse a buffer: the value fits and uses at least half of it.</summary>
    private static bool Fits(int length, int capacity) => length <= capacity && length >= capacity / 2;
}

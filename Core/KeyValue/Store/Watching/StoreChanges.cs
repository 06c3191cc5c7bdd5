using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// The changes that a replica made when it applied one entry. Immutable and thread-safe. Keys and values are slices of the entry where possible.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StoreChanges
{
    /// <summary>Not a change: the replica serves the shard from this revision on.</summary>
    internal const ChangeKind Served = (ChangeKind)14;

    /// <summary>Not a change: the replica no longer serves the shard.</summary>
    internal const ChangeKind Left = (ChangeKind)15;

    private const int Overhead = 128;
    private readonly ReadOnlyMemory<byte> _payload;
    private readonly byte[] _extra;
    private readonly byte[][] _values;
    private readonly Record[] _records;

    internal StoreChanges(GroupRef group, ReadOnlyMemory<byte> payload, byte[] extra, byte[][] values, Record[] records)
    {
        (Group, _payload, _extra, _values, _records) = (group, payload, extra, values, records);
        Bytes = Overhead + payload.Length + extra.Length + (32L * records.Length);
        foreach (byte[] value in values) Bytes += value.Length;
    }

    /// <summary>The replica's group.</summary>
    public GroupRef Group { get; }

    /// <summary>The memory that the changes keep in use, in bytes.</summary>
    public long Bytes { get; }

    /// <summary>The records, in order.</summary>
    internal ReadOnlySpan<Record> Records => _records;

    internal ReadOnlySpan<byte> KeyOf(in Record record) => Slice(record.Key, record.KeyLength);

    internal ReadOnlySpan<byte> ValueOf(in Record record) =>
        record.ValueLength < 0 ? _values[~record.ValueLength] : Slice(record.Value, record.ValueLength);

    private ReadOnlySpan<byte> Slice(int place, int length) => place >= 0 ? _payload.Span.Slice(place, length) : _extra.AsSpan(~place, length);

    /// <summary>
    /// A change of one key. <see cref="Key"/> and <see cref="Value"/> are offsets in the entry, or complements of offsets in the additional bytes.
    /// After a patch, <see cref="ValueLength"/> is the complement of the number of a whole value.
    /// </summary>
    internal struct Record
    {
        public long Revision;
        public int Key, KeyLength, Value, ValueLength;
        public short Shard;
        public ChangeKind Kind;

        // Forty bits, which keep a record at 32 bytes.
        private byte _lifetimeHigh;
        private uint _lifetimeLow;

        /// <summary>The time after which the key of a put expires; 0 if it does not.</summary>
        public long LifetimeMs
        {
            readonly get => ((long)_lifetimeHigh << 32) | _lifetimeLow;
            set => (_lifetimeHigh, _lifetimeLow) = ((byte)(value >> 32), (uint)value);
        }
    }
}

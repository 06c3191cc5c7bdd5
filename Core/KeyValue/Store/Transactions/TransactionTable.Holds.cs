using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

// The leases that prepared transactions hold.
internal sealed partial class TransactionTable
{
    /// <summary>Records that a prepared transaction holds the ends of its keys, and some leases.</summary>
    /// <param name="id">The encoded id.</param>
    /// <param name="leases">The leases, each with whether the transaction grants it.</param>
    public void AddHolds(ReadOnlySpan<byte> id, SortedList<long, bool> leases)
    {
        PayloadWriter content = new(10 * leases.Count);
        foreach ((long lease, bool grants) in leases)
        {
            content.Varint(lease);
            content.Byte(grants ? (byte)1 : (byte)0);
        }

        Add(Holds, id, content.ToArray());
    }

    /// <summary>The leases that a transaction holds.</summary>
    /// <param name="id">The encoded id.</param>
    public List<long> LeasesOf(ReadOnlySpan<byte> id)
    {
        List<long> leases = [];
        for (PayloadReader reader = new(Find(Holds, id)); !reader.AtEnd; reader.Byte()) leases.Add(reader.Varint());
        return leases;
    }

    /// <summary>The leases that any transaction holds, in ascending order.</summary>
    public List<long> HeldLeases()
    {
        List<long> leases = [];
        CowTree<byte[]>.Cursor cursor = _locks.Seek([LeaseHeld], inclusive: true);
        for (; !cursor.IsEnd && cursor.Key.Span[0] == LeaseHeld; cursor.MoveNext())
        {
            long lease = BinaryPrimitives.ReadInt64BigEndian(cursor.Key.Span[1..]);
            if (leases.Count == 0 || leases[^1] != lease) leases.Add(lease);
        }

        return leases;
    }

    /// <summary>Finds a transaction that holds a lease.</summary>
    /// <returns>Its encoded id; empty if there is none.</returns>
    public ReadOnlySpan<byte> FindLeaseHolder(long lease)
    {
        byte[] prefix = LeaseLock(LeaseHeld, lease, default);
        CowTree<byte[]>.Cursor first = _locks.Seek(prefix, inclusive: true);
        return first.IsEnd || !first.Key.Span.StartsWith(prefix) ? default : first.Key.Span[prefix.Length..];
    }

    /// <summary>Finds the transaction that grants a lease.</summary>
    /// <returns>Its encoded id; empty if there is none.</returns>
    public ReadOnlySpan<byte> FindGranter(long lease)
    {
        ref readonly byte[] granter = ref _locks.Find(LeaseLock(LeaseGranted, lease, default));
        return Unsafe.IsNullRef(in granter) ? default : granter;
    }

    private static bool AreHolds(ReadOnlySpan<byte> content)
    {
        PayloadReader reader = new(content);
        while (!reader.AtEnd)
        {
            if (reader.Varint() < 1 || reader.Byte() > 1 || reader.Failed) return false;
        }

        return true;
    }

    private void SetHolds(ReadOnlySpan<byte> content, ReadOnlySpan<byte> id, bool isLocked)
    {
        PayloadReader reader = new(content);
        while (!reader.AtEnd)
        {
            long lease = reader.Varint();
            SetLock(LeaseLock(LeaseHeld, lease, id), [], isLocked);
            if (reader.Byte() == 1) SetLock(LeaseLock(LeaseGranted, lease, default), id.ToArray(), isLocked);
        }
    }

    private static byte[] LeaseLock(byte kind, long lease, ReadOnlySpan<byte> id)
    {
        byte[] name = new byte[1 + sizeof(long) + id.Length];
        name[0] = kind;
        BinaryPrimitives.WriteInt64BigEndian(name.AsSpan(1), lease);
        id.CopyTo(name.AsSpan(1 + sizeof(long)));
        return name;
    }
}

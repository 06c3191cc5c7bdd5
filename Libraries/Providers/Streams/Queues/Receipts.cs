using System.Buffers.Binary;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Names a batch that a writer has forwarded.</summary>
/// <param name="Writer">A random positive number.</param>
/// <param name="Number">From the writer's <see cref="SequenceClock"/>, so it is above the numbers of all its earlier attempts.</param>
internal readonly record struct BatchId(long Writer, long Number);

/// <summary>The last forwarded batch of each recent writer of a queue. Immutable; see docs/internals/streams.md for the format.</summary>
/// <remarks>A negative number marks a batch that its writer has revoked. Writer 0 has the highest number that was dropped.</remarks>
internal sealed class Receipts
{
    /// <summary>The writers that are kept.</summary>
    public const int MostWriters = 64;

    private const int EntryBytes = 16;
    private const long Dropped = 0;
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);
    private readonly Dictionary<long, long> _last = [];

    /// <summary>Reads the stored value, which is empty at first.</summary>
    public Receipts(byte[] value)
    {
        Value = value;
        for (ReadOnlySpan<byte> rest = value; rest.Length >= EntryBytes; rest = rest[EntryBytes..])
        {
            (long writer, long number) = (BinaryPrimitives.ReadInt64LittleEndian(rest), BinaryPrimitives.ReadInt64LittleEndian(rest[8..]));
            if (Math.Abs(number) > Math.Abs(_last.GetValueOrDefault(writer))) _last[writer] = number;
        }
    }

    /// <summary>The stored value.</summary>
    public byte[] Value { get; }

    /// <summary>Whether revocations have made the value much longer than <see cref="With"/> would.</summary>
    public bool IsLong => Value.Length > 2 * MostWriters * EntryBytes;

    /// <summary>The bytes that revoke a batch when they are appended to the value, unless the batch has its receipt.</summary>
    public static byte[] Revocation(BatchId batch) => Encode([new(batch.Writer, -batch.Number)]);

    /// <summary>Whether a batch is certainly neither appended, nor revoked, nor overtaken by a later one of its writer.</summary>
    public bool Admits(BatchId batch) =>
        batch.Number > Math.Max(Math.Abs(_last.GetValueOrDefault(batch.Writer)), _last.GetValueOrDefault(Dropped));

    /// <summary>Whether a writer's last batch is appended; null if its receipt may have been dropped.</summary>
    public bool? Has(BatchId batch) =>
        _last.GetValueOrDefault(batch.Writer) == batch.Number ? true : batch.Number > _last.GetValueOrDefault(Dropped) ? false : null;

    /// <summary>Adds receipts, and drops the oldest others.</summary>
    public Receipts With(IEnumerable<BatchId> batches, DateTimeOffset now)
    {
        Dictionary<long, long> kept = [];
        foreach (BatchId batch in batches) kept[batch.Writer] = Math.Max(batch.Number, kept.GetValueOrDefault(batch.Writer));
        (long oldest, long dropped) = (SequenceClock.At(now - Lifetime), 0);
        foreach ((long writer, long number) in _last.OrderByDescending(static one => Math.Abs(one.Value)))
        {
            if (kept.ContainsKey(writer)) continue;
            if (writer != Dropped && kept.Count < MostWriters && Math.Abs(number) >= oldest) kept[writer] = number;
            else dropped = Math.Max(dropped, Math.Abs(number));
        }

        return new Receipts(Encode([new(Dropped, dropped), .. kept]));
    }

    private static byte[] Encode(KeyValuePair<long, long>[] entries)
    {
        byte[] value = new byte[entries.Length * EntryBytes];
        for (int i = 0; i < entries.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(i * EntryBytes), entries[i].Key);
            BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan((i * EntryBytes) + 8), entries[i].Value);
        }

        return value;
    }
}

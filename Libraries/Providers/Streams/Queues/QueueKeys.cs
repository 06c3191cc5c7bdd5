using System.Buffers;
using System.Text;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>The store keys of a queue, <c>$streams/{SERVICE/PROVIDER/QUEUE}/…</c>. The tag puts them into one shard.</summary>
internal sealed class QueueKeys
{
    private readonly byte[] _beginning;

    /// <summary>Prepares the keys of a queue.</summary>
    /// <param name="provider">The escaped <c>SERVICE/PROVIDER</c>.</param>
    /// <param name="queue">The queue's number.</param>
    public QueueKeys(string provider, int queue)
        : this(FormattableString.Invariant($"$streams/{{{provider}/{queue}}}/"))
    {
    }

    /// <summary>Prepares the keys of a queue from the result of <see cref="BeginningOf"/>.</summary>
    public QueueKeys(string beginning)
    {
        _beginning = Encoding.ASCII.GetBytes(beginning);
        Head = Of("head/"u8);
        Tail = Of(QueueLayout.Tail);
        Events = Of(QueueLayout.Events);
        Bytes = Of(QueueLayout.Bytes);
        State = Of(QueueLayout.State);
        Records = Of(QueueLayout.Records);
        Indexes = Of(QueueLayout.Index);
        HasTimed = Of("head/deadlines"u8);
        HasOutbox = Of("head/outbox"u8);
        Receipts = Of("receipts"u8);
        Delivered = Of("delivered"u8);
        Trimmed = Of("trimmed"u8);
        Failures = Of("failure/"u8);
        Asides = Of("aside/"u8);
    }

    /// <summary>The prefix of all keys.</summary>
    public ReadOnlySpan<byte> Beginning => _beginning;

    /// <summary>The prefix of the keys that a reader watches. <see cref="Tail"/> sorts last.</summary>
    public byte[] Head { get; }

    /// <summary>Whether a restore overwrites the queue: see <see cref="QueueHead"/>.</summary>
    public byte[] State { get; }

    /// <summary>Exists once a grain has used the queue's <see cref="TimedOutbox"/>.</summary>
    public byte[] HasTimed { get; }

    /// <summary>Exists once a grain has used the queue's <see cref="QueueOutbox"/>.</summary>
    public byte[] HasOutbox { get; }

    /// <summary>The queue's <see cref="Queues.Receipts"/>.</summary>
    public byte[] Receipts { get; }

    /// <summary>The sequence number of the last record.</summary>
    public byte[] Tail { get; }

    /// <summary>The count of all events that were appended.</summary>
    public byte[] Events { get; }

    /// <summary>The count of all bytes that were appended.</summary>
    public byte[] Bytes { get; }

    /// <summary>The position up to which every record is delivered or set aside.</summary>
    public byte[] Delivered { get; }

    /// <summary>The position up to which records may have been deleted.</summary>
    public byte[] Trimmed { get; }

    /// <summary>The prefix of the records.</summary>
    public byte[] Records { get; }

    /// <summary>The prefix of the descriptions of records that are set aside.</summary>
    public byte[] Failures { get; }

    /// <summary>The prefix of the copies of records that are set aside.</summary>
    public byte[] Asides { get; }

    /// <summary>The prefix of the indexes of all streams.</summary>
    public byte[] Indexes { get; }

    /// <summary>The prefix of the keys of the queue that a key, or an entry of its outbox, belongs to; null for any other key.</summary>
    public static string? BeginningOf(ReadOnlySpan<byte> key)
    {
        if (key.StartsWith(KeyFamilies.Outboxes.Prefix) && key.IndexOf("/{"u8) is > 8 and var grain)
            return $"$streams/{{{Encoding.ASCII.GetString(key[KeyFamilies.Outboxes.Prefix.Length..grain])}}}/";
        return key.StartsWith("$streams/{"u8) && key.IndexOf("}/"u8) is > 0 and var end ? Encoding.ASCII.GetString(key[..(end + 2)]) : null;
    }

    /// <summary>The sequence number at the end of the key of a record or an index entry.</summary>
    public static long SequenceOf(ReadOnlySpan<byte> key) => QueuePosition.FromHex(key[^QueuePosition.Digits..]);

    /// <summary>The key of a record or an index entry, from its prefix.</summary>
    public static byte[] At(byte[] prefix, long sequence) => [.. prefix, .. QueuePosition.ToHex(sequence)];

    /// <summary>The prefix of a stream's index, which has an entry for each of its records with events.</summary>
    public byte[] Index(StreamId stream) => [.. Indexes, .. NameOf(stream.FullKey.Span), (byte)'/'];

    /// <summary>The name of a stream in the index, from its namespace and key.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> stream)
    {
        ArrayBufferWriter<byte> name = new(64);
        KeyText.Append(name, stream);
        return KeyText.Shorten(name.WrittenSpan);
    }

    /// <summary>The key of the description of a record that is set aside for a subscription.</summary>
    public byte[] Failure(long sequence, Guid subscription) => [.. Failures, .. Pair(sequence, subscription)];

    /// <summary>The key of the copy of a record that is set aside for a subscription.</summary>
    public byte[] Aside(long sequence, Guid subscription) => [.. Asides, .. Pair(sequence, subscription)];

    private static byte[] Pair(long sequence, Guid subscription) =>
        Encoding.ASCII.GetBytes(FormattableString.Invariant($"{sequence:X16}/{subscription:N}"));

    private byte[] Of(ReadOnlySpan<byte> name) => [.. _beginning, .. name];
}

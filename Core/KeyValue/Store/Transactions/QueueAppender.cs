using System.Globalization;
using System.Runtime.CompilerServices;
using static Quorleans.KeyValue.QueueLayout;

namespace Quorleans.KeyValue.Store;

/// <summary>Follows the <see cref="QueueRoute"/>s of a batch. It writes the same keys as a producer: docs/internals/streams.md.</summary>
/// <remarks>
/// A replica fetches all keys of an entry before it applies the entry. So the sequence numbers depend only on the batch and on the state
/// before it. A transaction that fails leaves a gap.
/// </remarks>
internal sealed class QueueAppender(ShardFunction shards)
{
    // Producers and relays take their numbers from the clock, and must stay above the tail. They would always lose against a tail that
    // follows the clock closely, so it may lag by this many microseconds.
    private const long MostLag = 1_000_000;

    private readonly Dictionary<ReadOnlyMemory<byte>, long> _last = new(KeyComparer.Instance);
    private readonly Dictionary<(int Operation, int Step), (int Shard, long First)> _numbers = [];
    private readonly PayloadWriter _key = new();
    private readonly byte[] _digits = new byte[20];

    /// <summary>Numbers the records of a batch's first operations. With <paramref name="needs"/> it notes their keys there.</summary>
    public void Number(StoreState state, ReadOnlySpan<byte> payload, int count, KeyNeeds? needs)
    {
        _last.Clear();
        _numbers.Clear();
        WriteBatchReader batch = new(payload);
        for (int i = 0; i < count && batch.TryRead(out WriteOperationView write); i++)
        {
            if (write.Kind == OperationKind.Transaction) PassAppends(write.Value);
            if (write.Kind != OperationKind.GroupTransaction) continue;
            RoutedSteps routed = new(write.Value);
            while (routed.MoveNext()) Number(state, i, routed, needs);
            if (routed.Index < 0) PassAppends(GroupTransaction.BodyOf(write.Value));
        }
    }

    /// <summary>Appends the records of an outbox entry, whose key is in <paramref name="outbox"/>.</summary>
    /// <returns>False if the entry must be stored instead. Nothing has changed then.</returns>
    public bool TryAppend(StoreState state, int operation, in RoutedSteps routed, KeySpace outbox, ClientId client)
    {
        if (!_numbers.TryGetValue((operation, routed.Index), out (int Shard, long First) place)) return false;
        if (!routed.Route.Previous.IsEmpty && outbox.Read(PreviousOf(routed), needsValue: false, out _) != 0) return false;
        KeySpace keys = state.Shards[place.Shard].KeySpace;
        ReadOnlySpan<byte> queue = routed.Route.Queue;
        if (state.Shards[place.Shard].Sessions.IsFenced(client) || IsLocked(keys, queue)) return false;
        if (ReadTail(keys, queue, out _) is not { } tail || tail >= place.First) return false;
        if (ReadCount(keys, Key(queue, Bytes)) is not { } bytes || ReadCount(keys, Key(queue, Events)) is not { } events) return false;

        // A restore over existing data leaves records after the tail.
        long next = place.First;
        for (QueueRoute route = routed.Route; route.MoveNext();)
            if (keys.Read(RecordKey(queue, next++), needsValue: false, out _) != 0) return false;

        next = place.First;
        for (QueueRoute route = routed.Route; route.MoveNext(); next++)
        {
            keys.Set(RecordKey(queue, next), routed.Step.Value.Slice(route.Start, route.Length));
            keys.Set(IndexKey(route, next), Text(route.Length));
            (bytes, events) = (bytes + route.Length, events + route.Events);
        }

        // A reader takes the counts when it sees the tail.
        keys.Set(Key(queue, Bytes), Text(bytes));
        keys.Set(Key(queue, Events), Text(events));
        keys.Set(Key(queue, Tail), Text(next - 1, "X16"));
        keys.Items.SealTail();
        return true;
    }

    private static long? Parse(ReadOnlySpan<byte> text, NumberStyles style) =>
        long.TryParse(text, style, CultureInfo.InvariantCulture, out long number) && number is >= 0 and <= QueueRoute.MostSequence
            ? number : null;

    private static long? ParseTail(ReadOnlySpan<byte> text) =>
        text.Length == QueueRoute.Digits ? Parse(text, NumberStyles.AllowHexSpecifier) : null;

    private static long? ReadCount(KeySpace keys, ReadOnlySpan<byte> key) =>
        keys.Read(key, out ReadOnlySpan<byte> text) == 0 || text.IsEmpty ? 0 : Parse(text, NumberStyles.None);

    /// <summary>Notes that a value is needed, and returns whether it can be read without the disk.</summary>
    private static bool Need(KeyNeeds needs, Shard shard, ReadOnlySpan<byte> key)
    {
        needs.Add(shard, key, needsValue: true);
        ref readonly Item item = ref shard.Cache.FindCached(key);
        return Unsafe.IsNullRef(in item) ? !shard.Cache.MayBeStored(key) : !item.IsHead;
    }

    private void Number(StoreState state, int operation, in RoutedSteps routed, KeyNeeds? needs)
    {
        QueueRoute route = routed.Route;
        ReadOnlySpan<byte> queue = route.Queue;
        if (!shards.TryOfPrefix(queue, out ShardId id) || state.Phases[id.Value] != ShardPhase.Serving) return;
        Shard shard = state.Shards[id.Value];
        if (needs is not null)
        {
            if (!route.Previous.IsEmpty && shards.Of(routed.Step.Key).Value is var outbox && state.Serves(outbox))
                needs.Add(state.Shards[outbox], PreviousOf(routed), needsValue: false);
            needs.Add(shard, Key(queue, Bytes), needsValue: true);
            needs.Add(shard, Key(queue, Events), needsValue: true);

            // The next round of fetching knows the numbers.
            if (!(Need(needs, shard, Key(queue, State)) & Need(needs, shard, Key(queue, Tail)))) return;
        }

        if (ReadTail(shard.KeySpace, queue, out bool isRestored) is not { } last) return;

        // Subscribers may still have the tokens of records that a restore has lost.
        if (isRestored || route.Time - last > MostLag) last = Math.Max(last, route.Time);
        last = Pass(queue, last);
        _numbers[(operation, routed.Index)] = (id.Value, last + 1);
        while (route.MoveNext())
        {
            last++;
            needs?.Add(shard, RecordKey(queue, last), needsValue: false);
            needs?.Add(shard, IndexKey(route, last), needsValue: false);
        }

        Pass(queue, last);
    }

    // A producer or a relay may append earlier in the same batch.
    private void PassAppends(ReadOnlySpan<byte> body)
    {
        foreach (OperationView step in new TransactionAccesses(body))
            if (step.Key.EndsWith(Tail) && ParseTail(step.Value) is { } tail) Pass(step.Key[..^Tail.Length], tail);
    }

    /// <summary>Records that a number is taken, and returns the queue's highest one in this batch.</summary>
    private long Pass(ReadOnlySpan<byte> queue, long number)
    {
        var byQueue = _last.GetAlternateLookup<ReadOnlySpan<byte>>();
        byQueue.TryGetValue(queue, out long last);
        return byQueue[queue] = Math.Max(last, number);
    }

    /// <returns>Null if the queue does not exist, or is being restored.</returns>
    private long? ReadTail(KeySpace keys, ReadOnlySpan<byte> queue, out bool isRestored)
    {
        // After an accepted loss, a replay may find stand-ins for the queue's head. It assumes that the append has succeeded. If it put
        // the outbox entry instead, that would take a revision of the grain's shard, and all later versions there would be off by one.
        long opened = keys.Read(Key(queue, State), out ReadOnlySpan<byte> state);
        bool isOpen = state.SequenceEqual(Open) || keys.Items.IsStandIn(_key.Written, opened);
        long appended = keys.Read(Key(queue, Tail), out ReadOnlySpan<byte> tail);
        isRestored = opened > appended;
        return !isOpen ? null : keys.Items.IsStandIn(_key.Written, appended) ? 0 : ParseTail(tail);
    }

    // Each prepared append has locked the tail.
    private bool IsLocked(KeySpace keys, ReadOnlySpan<byte> queue) => keys.Locks.Table is not null
        && (keys.Locks.IsLocked(Key(queue, Tail)) || keys.Locks.IsLocked(Key(queue, State))
            || keys.Locks.IsLocked(Key(queue, Bytes)) || keys.Locks.IsLocked(Key(queue, Events)));

    private ReadOnlySpan<byte> PreviousOf(scoped in RoutedSteps routed) =>
        Key(routed.Step.Key[..^routed.Route.Previous.Length], routed.Route.Previous);

    private ReadOnlySpan<byte> RecordKey(ReadOnlySpan<byte> queue, long sequence)
    {
        Key(queue, Records);
        _key.Raw(Text(sequence, "X16"));
        return _key.Written;
    }

    private ReadOnlySpan<byte> IndexKey(scoped in QueueRoute record, long sequence)
    {
        Key(record.Queue, QueueLayout.Index);
        _key.Raw(record.Stream);
        _key.Byte((byte)'/');
        _key.Raw(Text(sequence, "X16"));
        return _key.Written;
    }

    // The results of Key and Text are valid until their next call.
    private ReadOnlySpan<byte> Key(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name)
    {
        _key.Clear();
        _key.Raw(prefix);
        _key.Raw(name);
        return _key.Written;
    }

    private ReadOnlySpan<byte> Text(long number, string? format = null)
    {
        number.TryFormat(_digits, out int length, format, CultureInfo.InvariantCulture);
        return _digits.AsSpan(0, length);
    }
}

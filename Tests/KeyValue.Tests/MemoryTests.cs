using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>The figures that the store gives to the node's memory budget.</summary>
public sealed class MemoryTests
{
    private static readonly string Large = new('x', 100_000);
    private readonly TestStore _store = new();
    private long _sequence;

    private long Used => _store.Machine.MemoryBytes;

    [Fact]
    public void SmallKeys_CountWithTheirOverhead_UntilTheyAreDeleted()
    {
        for (int i = 0; i < 10_000; i++) Apply(Put(0, $"k{i:D4}", "v"));
        Assert.InRange(Used / 10_000, 120, 150);
        long before = Used;
        _store.RestoreFrom(_store.Snapshot());
        Assert.Equal(before, Used);
        for (int i = 0; i < 10_000; i++) Apply(Delete(0, $"k{i:D4}"));
        Assert.InRange(Used, 0, 64 * 300); // a session in each shard
    }

    [Fact]
    public void SpareRoomOfBuffers_Counts_UntilTheValueIsReplaced()
    {
        Apply(Put(0, "a", Large));
        long exact = Used;
        Apply(Append(0, "a", "y"));
        Assert.InRange(Used - exact, 50_000, 50_100);
        Apply(Put(0, "a", Large[..80_000]));
        Assert.InRange(Used - exact, 50_000, 50_100);
        Apply(Put(0, "a", ""));
        Assert.Equal(exact - Large.Length, Used);
    }

    [Fact]
    public void ResultsOfSessions_Count_UntilTheyAreAcknowledged()
    {
        Apply(Put(0, "a", Large));
        Apply(Put(0, "a", Large));
        long before = Used;
        Apply(Transactions.Write(0, [], [Transactions.Get("a"), Transactions.Put("a", Large)]));
        _store.RestoreFrom(_store.Snapshot());
        Assert.InRange(Used - before, 100_000, 100_100);
        Apply(Put(0, "a", Large));
        Assert.Equal(before, Used);
    }

    [Fact]
    public void KeysThatExpire_CountWithTheirIndex_UntilTheyEnd()
    {
        Apply(Delete(0, "a"));
        long before = Used;
        WriteOperation put = Of(OperationKind.PutExpiring, 0, "a", "v", number: 100);
        long expected = GrowthOf(put).Bytes;
        Apply(put);
        Assert.InRange(expected, 250, 400);
        Assert.Equal(expected, Used - before);
        _store.Pass(1000);
        Assert.Equal(before, Used);
    }

    [Fact]
    public void OldValues_ArePinnedOnce_UntilTheViewsEnd()
    {
        Apply(Put(0, "a", Large));
        Apply(Put(0, "b", Large));
        ItemCapture capture = _store.Machine.CaptureItems();
        ISnapshotView view = _store.Machine.Capture();
        Assert.Equal(0, _store.Machine.PinnedBytes);
        for (int i = 0; i < 5; i++) Apply(Put(0, "a", Large));
        Assert.InRange(_store.Machine.PinnedBytes, 100_000, 100_200);
        Apply(Delete(0, "b"));
        view.Dispose();
        Assert.InRange(_store.Machine.PinnedBytes, 200_000, 200_400);
        capture.Release();
        Assert.Equal(0, _store.Machine.PinnedBytes);
    }

    [Fact]
    public void Captures_PinNothing_WhenTheyAreRefusedDroppedOrExpired()
    {
        Apply(Put(0, "a", Large));
        long tickets = 0;
        var table = new CaptureTable<object>(() => ++tickets);
        long hold = table.Hold("g1", term: 1, new object());
        Assert.Equal(0, table.Keep("g1", hold, term: 2, _store.Machine.CaptureItems(), nowMs: 0));
        table.Drop(table.Keep("g1", hold, term: 1, _store.Machine.CaptureItems(), nowMs: 0));
        long kept = table.Keep("g1", hold, term: 1, _store.Machine.CaptureItems(), nowMs: 0);
        Apply(Delete(0, "a"));
        Assert.InRange(_store.Machine.PinnedBytes, 100_000, 100_200);
        table.Expire(kept, CaptureTable<object>.KeptForMs);
        Assert.Equal(0, _store.Machine.PinnedBytes);
    }

    [Fact]
    public void Writes_AddNothing_IfNoValueGrows()
    {
        Apply(Put(0, "a", Large));
        Apply(Put(0, "n", "9"));
        Apply(Of(OperationKind.GrantLease, 0, "a", "\u0001\u0001\u0001\0\0\0\0\0", number: 7));
        WriteOperation[] writes =
        [
            Put(0, "a", Large), CompareAndSet(0, "a", 1, "short"), Delete(0, "b"), Of(OperationKind.GetAndDelete, 0, "a"),
            Of(OperationKind.Increment, 0, "n", number: 1), Of(OperationKind.RenewLease, 0, "a", number: 7),
            Of(OperationKind.GrantLease, 0, "a", "\u0001\u0001\u0001\0\0\0\0\0", number: 7),
            Transactions.Write(0, [Transactions.Exists("n")], [Transactions.Put("n", "1")], [Transactions.Get("n")]),
            Prepare(Transactions.Delete("a")),
        ];
        Assert.All(writes, write => Assert.Equal(default, GrowthOf(write)));
    }

    [Fact]
    public void Writes_AddData_InEveryForm()
    {
        Apply(Put(0, "a", Large));
        WriteOperation[] writes =
        [
            Put(0, "b", Large), Put(0, "a", Large + Large), Append(0, "a", Large[..34_000]), CompareAndSet(0, "b", 0, Large),
            Of(OperationKind.PutIfAbsent, 0, "b", Large), Of(OperationKind.PutLeased, 0, "b", Large, number: 7),
            Transactions.Write(0, [Transactions.Exists("b")], [Transactions.Delete("b")], [Transactions.Put("b", Large)]),
            Transactions.Write(0, [], [Transactions.Get("a"), Transactions.Put("a", "")]),
            Prepare(Transactions.Put("b", Large)),
        ];
        Assert.All(writes, write =>
        {
            Assert.InRange(GrowthOf(write).Bytes, 100_000, 102_000);
            Assert.False(GrowthOf(write).IsBookkeeping);
        });
        // The comparison may be false, so the smaller value does not pay for the new key.
        Assert.InRange(GrowthOf(CompareAndSet(0, "a", 99, ""), Put(0, "b", Large)).Bytes, 100_000, 102_000);
    }

    [Fact]
    public void ClaimsAndJournals_AreBookkeeping_UnlessOtherDataComesWithThem()
    {
        WriteOperation claim = Of(OperationKind.PutLeased, 0, "claim", number: 7), journal = Put(0, "$mr/{j}/journal/1", "event");
        Assert.True(GrowthOf(claim, journal).IsBookkeeping);
        Assert.False(GrowthOf(claim, Put(0, "b", "v")).IsBookkeeping);
    }

    [Fact]
    public void Writes_AddNothing_InShardsOfOtherGroups() =>
        Assert.Equal(default, new TestStore(self: new GroupRef(2, 1), ownsAll: false).Machine.GrowthOf(Batch(Put(0, "a", Large))));

    [Fact]
    public void Move_WaitsForMemory_OnlyWhileItCopies()
    {
        foreach (HandoffKind kind in Enum.GetValues<HandoffKind>())
        {
            byte[] step = new HandoffCommand { Kind = kind, Attempt = 1, Content = new byte[1000] }.ToArray();
            Assert.Equal(kind == HandoffKind.ImportChunk, _store.Machine.GrowthOf(step).Bytes > 0);
        }
    }

    [Fact]
    public void GrowthOfALog_CountsEachKeyOnce_AtItsPeak()
    {
        Apply(Put(0, "old", Large));
        WriteOperation[] writes =
        [
            Put(0, "old", Large), Put(0, "a", Large), Put(0, "a", Large), Delete(0, "a"), Put(0, "b", Large), Append(0, "b", Large),
            Delete(0, "b"),
        ];
        LogEntry[] log = [.. writes.Select(write => new LogEntry(default, default, EntryKind.Command, default, Batch(write)))];
        Assert.InRange(_store.Machine.GrowthOfLog(log), 200_000, 200_200);
    }

    private static WriteOperation Prepare(TransactionStep step) => new()
    {
        Kind = OperationKind.CommitStep, Number = (long)CommitPhase.Prepare, Key = step.Key, Sequence = 0,
        Value = CommitStep.Encode(new TransactionId(5000, Client(1), 1), new ShardId(63), TransactionCodec.Encode([], [step], [])),
    };

    private void Apply(WriteOperation write) => _store.ApplyPayload(Batch(write), wantResult: false);

    private MemoryGrowth GrowthOf(params WriteOperation[] writes) => _store.Machine.GrowthOf(Batch(writes));

    // Each write acknowledges the earlier ones.
    private byte[] Batch(params WriteOperation[] writes)
    {
        var builder = new WriteBatchBuilder(KeyValueLimits.Default);
        builder.Begin(Client(1));
        foreach (WriteOperation write in writes) Assert.True(builder.TryAdd(write with { Floor = _sequence, Sequence = ++_sequence }));
        return builder.ToArray();
    }
}

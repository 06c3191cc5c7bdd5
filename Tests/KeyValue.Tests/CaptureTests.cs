using Quorleans.KeyValue.Store;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.TestStore;
using static Quorleans.KeyValue.Tests.Transactions;

namespace Quorleans.KeyValue.Tests;

/// <summary>Captures of a store with prepared transactions, and the table in which a node keeps captures.</summary>
public sealed class CaptureTests
{
    // The keys a, e, i and m are in this shard.
    private const int ShardOfKeys = 1;
    private static readonly TransactionId First = new(5000, Client(9), 1), Second = First with { Number = 2 };
    private readonly TestStore _store = new(shardFunction: ShardFunction.FirstByteModulo(4));
    private long _sequence = 100;

    [Fact]
    public void CommittedKeys_HaveTheVersionsOfTheStore_WhenOtherKeysWereWrittenBeforeTheCommit()
    {
        _store.Apply1(1, Put(1, "m", "old"));
        Send(CommitPhase.Prepare, First, Put("a", "1"), Get("m"), Append("a", "2"), Step(OperationKind.PutIfAbsent, "m", "new"));
        Send(CommitPhase.Prepare, Second, Put("e", "3"));
        ItemCapture capture = _store.Machine.CaptureItems();
        Assert.Equal(CaptureProgress.Waiting, _store.Machine.Complete(capture, capture.Prepared));
        byte[][] both = [.. capture.Prepared];

        _store.Apply1(1, Put(2, "i", "later"));
        Send(CommitPhase.Commit, Second);
        Assert.Equal(CaptureProgress.Waiting, _store.Machine.Complete(capture, both));
        Send(CommitPhase.Commit, First);
        Assert.Equal((("12", 5L), ("3", 3L)), (_store.Get("a"), _store.Get("e")));
        _store.Apply1(1, Put(3, "a", "later"));

        for (int call = 0; call < 2; call++)
        {
            Assert.Equal(CaptureProgress.Complete, _store.Machine.Complete(capture, both));
            Assert.Equal(["a=12@5", "e=3@3", "m=old@1"], ItemsOf(capture));
        }
    }

    [Fact]
    public void UndecidedTransaction_IsNotInTheCapture_AlsoWhenItIsCommittedLater()
    {
        Send(CommitPhase.Prepare, First, Put("a", "1"));
        ItemCapture capture = _store.Machine.CaptureItems();
        Send(CommitPhase.Commit, First);
        Assert.Equal(CaptureProgress.Complete, _store.Machine.Complete(capture, []));
        Assert.Empty(ItemsOf(capture));
    }

    [Fact]
    public void LockedKeys_HaveATimeToLive_WhenTheirEndHasPassed()
    {
        // One entry looks at a limited number of expired keys, and the locked key comes after them.
        for (int i = 0; i < 5000; i++) _store.Apply1(1, Of(OperationKind.PutExpiring, i + 1, $"a{i}", "v", number: 100, floor: i));
        _store.Apply1(2, Of(OperationKind.PutExpiring, 1, "e", "v", number: 200));
        Send(CommitPhase.Prepare, First, Get("e"), Put("i", "1"));
        _store.Pass(500);
        byte[] page = _store.Machine.CaptureItems().Read(ShardOfKeys, after: [], mostBytes: 1 << 20, out _);
        List<string> items = [];
        for (PayloadReader reader = new(page); reader.Position < page.Length;)
            items.Add($"{UTF8.GetString(reader.Bytes())}={UTF8.GetString(reader.Bytes())}");
        Assert.Equal(["$ttl/e=1", "e=v"], items);
    }

    [Fact]
    public void Capture_IsLost_WhenTheStoreInstallsASnapshot()
    {
        Send(CommitPhase.Prepare, First, Put("a", "1"));
        ItemCapture capture = _store.Machine.CaptureItems();
        _store.Machine.Install(_store.Machine.Load(new MemoryStream(_store.Snapshot()), TestContext.Current.CancellationToken));
        Assert.Equal(CaptureProgress.Lost, _store.Machine.Complete(capture, capture.Prepared));
    }

    [Fact]
    public void Capture_IsDropped_AMinuteAfterItsLastRead()
    {
        long last = 0;
        CaptureTable<object> table = new(() => last++);
        long hold = table.Hold("g1", term: 1, new object());
        Assert.NotEqual(0, hold);
        long ticket = table.Keep("g1", hold, term: 1, _store.Machine.CaptureItems(), nowMs: 0);
        Assert.True(table.TryUse(ticket, nowMs: 50_000, out _, out _));
        Assert.Equal(50_000, table.Expire(ticket, nowMs: 60_000));
        Assert.Equal(0, table.Expire(ticket, nowMs: 110_000));
        Assert.False(table.TryUse(ticket, nowMs: 110_000, out _, out _));
    }

    [Fact]
    public void Items_AreNotKept_WhenTheHoldHasEndedOrTheTermHasChanged()
    {
        long last = 0;
        CaptureTable<object> table = new(() => ++last);
        ItemCapture items = _store.Machine.CaptureItems();
        long first = table.Hold("g1", term: 1, new object());
        Assert.Equal(0, table.Hold("g1", term: 1, new object()));
        Assert.Equal(0, table.Keep("g1", first, term: 2, items, nowMs: 0));
        Assert.NotNull(table.Release("g1", first));
        Assert.NotEqual(0, table.Hold("g1", term: 1, new object()));
        Assert.Equal(0, table.Keep("g1", first, term: 1, items, nowMs: 0));
        Assert.Null(table.Release("g1", first));
    }

    private static List<string> ItemsOf(ItemCapture capture)
    {
        byte[] page = capture.Read([ShardOfKeys], default, isReverse: false, hasValues: true, mostBytes: 1 << 20, out _);
        List<string> items = [];
        for (PayloadReader reader = new(page); reader.Position < page.Length;)
        {
            (string key, long version) = (UTF8.GetString(reader.Bytes()), reader.Varint());
            items.Add($"{key}={UTF8.GetString(reader.Bytes())}@{version}");
        }

        return items;
    }

    private void Send(CommitPhase phase, TransactionId id, params TransactionStep[] steps)
    {
        byte[] value = steps.Length == 0
            ? CommitStep.Encode(id)
            : CommitStep.Encode(id, new ShardId(2), TransactionCodec.Encode([], steps, []));
        WriteOperation step = new()
        {
            Kind = OperationKind.CommitStep, Sequence = ++_sequence, Key = "a"u8.ToArray(), Number = (long)phase, Value = value,
        };
        Assert.Equal(OperationStatus.Ok, _store.Apply1(9, step).Status);
    }
}

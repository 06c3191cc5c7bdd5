using Quorleans.KeyValue.Store;
using static System.Text.Encoding;
using static Quorleans.KeyValue.Tests.Transactions;

namespace Quorleans.KeyValue.Tests;

/// <summary>The effect of prepared transactions on watches that begin, and on the resolution of other transactions.</summary>
public sealed class WaitingTransactionTests
{
    // The keys a, e, i and m are in the first of these shards, and b is in the second.
    private static readonly ShardFunction Shards = ShardFunction.FirstByteModulo(4);
    private static readonly ShardId First = Shards.Of("a"u8), Second = Shards.Of("b"u8), Primary = new(3);
    private readonly TestStore _store = new(shardFunction: Shards);
    private long _sequence;

    public static TheoryData<PositionKind> Beginnings => [PositionKind.Now, PositionKind.Begin, PositionKind.State];

    [Theory]
    [MemberData(nameof(Beginnings))]
    public void Watch_BeginsAfterTheTransactionsThatWerePrepared_ButNotAfterLaterOnes(PositionKind kind)
    {
        TransactionId one = Prepare("a"), two = Prepare("e");
        HeadReader reader = Reader(kind, [default]);
        Assert.Null(reader.TryRead(_store.Machine, isLast: false));
        Prepare("i");
        Finish(CommitPhase.Commit, two);
        Assert.Null(reader.TryRead(_store.Machine, isLast: false));
        Finish(CommitPhase.Abort, one);
        Assert.Equal(1, reader.TryRead(_store.Machine, isLast: false)!.Of(First));
    }

    [Theory]
    [MemberData(nameof(Beginnings))]
    public void Watch_BeginsAtOnce_WhenNoWatchedKeyIsWritten(PositionKind kind)
    {
        Prepare("a", reads: "e");
        Prepare("i");
        KeyRange beforeLocked = new("f"u8.ToArray(), "i"u8.ToArray());
        Assert.NotNull(Reader(kind, [KeyRange.OfKey("e"u8), beforeLocked]).TryRead(_store.Machine, false));
        Assert.Null(Reader(kind, [KeyRange.OfKey("e"u8), KeyRange.OfKey("i"u8)]).TryRead(_store.Machine, false));
    }

    [Fact]
    public void LockedShard_IsLeftOut_AndTheOthersBegin()
    {
        Prepare("a");
        ShardHeads heads = Reader(PositionKind.Now, [default]).TryRead(_store.Machine, isLast: true)!;
        Assert.Equal((-1, 0), (heads.Of(First), heads.Of(Second)));
    }

    [Fact]
    public void State_Continues_WhenAKeyIsLockedAfterItsFirstPage()
    {
        Prepare("m");
        Assert.NotNull(Reader(PositionKind.State, [default], lastKey: "a").TryRead(_store.Machine, isLast: false));
    }

    [Fact]
    public void Leader_SeesAnAbandonedTransaction_BehindManyThatWaitForAnotherPrimary()
    {
        for (int i = 0; i < 300; i++) Prepare($"a{i}");
        TransactionId abandoned = Prepare("e", primary: Second);
        IReadOnlyList<OpenTransaction> open = _store.Machine.DescribeTransactions();
        Assert.Equal(256, open.Select(static transaction => transaction.Id).Distinct().Count());
        Assert.Contains(open, transaction => transaction.Id == abandoned);
    }

    private static HeadReader Reader(PositionKind kind, KeyRange[] ranges, string lastKey = "")
    {
        ShardPosition first = new(First, kind, 0) { LastKey = UTF8.GetBytes(lastKey) };
        byte[] encoded = ChangesRequest.Encode(ChangesRequest.DefaultBytes, KeyRanges.Of(ranges), [first, first with { Shard = Second }]);
        Assert.False(ChangesRequest.Read(encoded, Shards.ShardCount, out ChangesRequest? request).IsError);
        return new HeadReader(request!, withState: kind == PositionKind.State);
    }

    private TransactionId Prepare(string key, string? reads = null, ShardId? primary = null)
    {
        TransactionId id = new(5000 + _sequence, TestStore.Client(9), _sequence);
        byte[] body = TransactionCodec.Encode(reads is null ? [] : [Missing(reads)], [Put(key, "v")], []);
        Apply(CommitPhase.Prepare, CommitStep.Encode(id, primary ?? Primary, body));
        return id;
    }

    private void Finish(CommitPhase phase, TransactionId id) => Apply(phase, CommitStep.Encode(id));

    private void Apply(CommitPhase phase, byte[] step)
    {
        WriteOperation operation = new()
        {
            Kind = OperationKind.CommitStep, Sequence = ++_sequence, Floor = _sequence - 1, Key = "a"u8.ToArray(), Number = (long)phase,
            Value = step,
        };
        Assert.Equal(OperationStatus.Ok, _store.Apply1(9, operation).Status);
    }
}

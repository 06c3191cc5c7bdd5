using System.Buffers.Binary;
using Quorleans.KeyValue.Store;
using static Quorleans.KeyValue.Tests.TestStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>The writes of evicted silos. All numbered clients of <see cref="TestStore"/> belong to silo 0.</summary>
public sealed class FenceTests
{
    private static readonly ShardFunction One = ShardFunction.HashTag(1);
    private readonly TestStore _store = new(shardFunction: One);

    [Fact]
    public void Fence_RefusesAllClientsOfTheSilo_AndNoOthers()
    {
        _store.Apply1(1, Put(1, "k", "before"));
        _store.Apply1(2, Fence(5));
        Assert.Equal(OperationStatus.Ok, _store.Apply1(1, Append(2, "k", "+")).Status);
        _store.Apply1(2, Fence(0));
        Assert.Equal(OperationStatus.Evicted, _store.Apply1(1, Delete(3, "k")).Status);
        Assert.Equal(OperationStatus.Evicted, _store.Apply1(3, Put(1, "k", "after")).Status);
        Assert.Equal(("before+", 1), (_store.Get("k").Value, _store.Machine.Statistics.Sessions));
    }

    [Fact]
    public void Retry_GetsTheResultFromBeforeTheFence()
    {
        OperationResult first = _store.Apply1(1, Put(1, "k", "v"));
        _store.Apply1(2, Fence(0));
        Assert.Equal(first, _store.Apply1(1, Put(1, "k", "v")));
    }

    [Fact]
    public void PreparedTransaction_CanBeCommitted_ButNoneBeginsOrIsDecided()
    {
        byte[] body = TransactionCodec.Encode([], [Transactions.Put("k", "v")], []);
        TransactionId early = new(5000, Client(1), 1), late = new(5000, Client(1), 2);
        Assert.Equal(OperationStatus.Ok, Step(1, CommitPhase.Prepare, CommitStep.Encode(early, new ShardId(0), body)));
        _store.Apply1(2, Fence(0));
        Assert.Equal(OperationStatus.Ok, Step(2, CommitPhase.Commit, CommitStep.Encode(early)));
        Assert.Equal(OperationStatus.Evicted, Step(3, CommitPhase.Prepare, CommitStep.Encode(late, new ShardId(0), body)));
        Assert.Equal(OperationStatus.Evicted, Step(4, CommitPhase.Decide, CommitStep.Encode(late, Array.Empty<ShardId>(), body)));
        Assert.Equal(("v", 1), _store.Get("k"));

        OperationStatus Step(long sequence, CommitPhase phase, byte[] step) =>
            _store.Apply1(1, Of(OperationKind.CommitStep, sequence, "k", number: (long)phase) with { Value = step }).Status;
    }

    [Fact]
    public void Fence_OutlivesSweepsAndSnapshots()
    {
        _store.Apply1(2, Fence(0));
        for (int day = 0; day < 3; day++)
        {
            _store.Now += 86_400_000;
            _store.RestoreFrom(_store.Snapshot());
            Assert.Equal(OperationStatus.Evicted, _store.Apply1(1, Put(1, "k", "v")).Status);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Fence_MovesWithItsShard(bool comesDuringTheCopy)
    {
        HandoffPair pair = new();
        if (!comesDuringTheCopy) pair.Source.Apply1(2, Fence(0));
        pair.Copy();
        if (comesDuringTheCopy) pair.Source.Apply1(2, Fence(0));
        Assert.Equal(OperationStatus.Evicted, pair.Source.Apply1(1, Put(1, "k", "v")).Status);
        pair.Finish();
        Assert.Equal(OperationStatus.Evicted, pair.Destination.Apply1(1, Put(1, "k", "v")).Status);
        Assert.Null(pair.Destination.Get("k").Value);
    }

    [Fact]
    public void OldestFence_GivesWay_AtTheLimit_AndFencesTakeNoSessionsPlace()
    {
        TestStore store = new(KeyValueLimits.Default with { MaxSessionsPerShard = 1 }, One);
        store.Apply1(2, Fence(ulong.MaxValue, 0));
        store.Apply1(2, Fence([.. Enumerable.Range(1, ClientSessions.MaxFences - 1).Select(static silo => (ulong)silo)]));
        // A repeated fence displaces none.
        store.Apply1(2, Fence(1, 2, 3));
        Assert.Equal(OperationStatus.Evicted, store.Apply1(1, Put(1, "k", "v")).Status);
        store.Apply1(2, Fence(1000));
        Assert.Equal(OperationStatus.Ok, store.Apply1(1, Put(1, "k", "v")).Status);
    }

    [Fact]
    public void Fence_NeedsClusterVersion6_AndFitsOnAFullDisk()
    {
        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(Client(1));
        Assert.True(batch.TryAdd(Fence(0)));
        string? refusal = new TestStore(version: 5).Machine.Validate(batch.ToArray(), isQuery: false);
        Assert.Contains("needs cluster version 6", refusal, StringComparison.Ordinal);
        Assert.True(_store.Machine.FreesSpace(batch.ToArray()));
    }

    private static WriteOperation Fence(params ulong[] silos)
    {
        byte[] ids = new byte[silos.Length * sizeof(ulong)];
        for (int i = 0; i < silos.Length; i++) BinaryPrimitives.WriteUInt64BigEndian(ids.AsSpan(i * sizeof(ulong)), silos[i]);
        return Of(OperationKind.Fence, 1, "k") with { Value = ids };
    }
}

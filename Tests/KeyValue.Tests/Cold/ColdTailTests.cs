using Quorleans.KeyValue.Store;
using Quorleans.Simulation;
using static Quorleans.KeyValue.Tests.ColdStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>The costs of a long tail, and what clients see of it.</summary>
public sealed class ColdTailTests
{
    [Fact, Slow]
    public void LongTail_LeavesMemoryAndManifests_AndSurvivesARestart()
    {
        using ColdStore cold = new(static () => new KeyValueStateMachine(), 1, 4096);
        TestStore store = new() { Applied = (entry, _) => cold.Apply(entry) };
        store.ApplyPayload(TailCommand.Start(1, TailCommand.MostChunkBytes).Encode(), wantResult: false);
        for (int i = 1; i <= 8_000; i++)
        {
            store.Apply1(0, TestStore.Put(i, "key", new string('v', 1_000), floor: i - 1));
            if (i % 1_000 > 0) continue;
            Assert.InRange(OnLoop(cold.Files.Measure).ChangedBytes, 900_000, 1_100_000);
            cold.Checkpoint();
        }

        cold.Restart(UnsyncedFate.Random);
        using MemoryStream manifest = new();
        cold.Machine.WriteManifest(cold.Machine.State, [], manifest, TestContext.Current.CancellationToken);
        Assert.All([manifest.Length, cold.Machine.MemoryBytes], static bytes => Assert.InRange(bytes, 1, 80_000));
        using TailAnswer answer = new TailAnswer(new(16 << 20, [(ShardFunction.Default.Of("key"u8).Value, 0)])).Add(cold.Machine);
        Assert.InRange(answer.Encode().Length, 8_000_000, 8_300_000);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(4, 0)]
    [InlineData(1, 2)]
    public void Store_TakesItsTurnInAnAnswer_WithItsFirstRequestedShard(int shards, int turn)
    {
        TestStore store = new(shardFunction: ShardFunction.HashTag(shards));
        store.ApplyPayload(TailCommand.Start(1, chunkBytes: 1).Encode(), wantResult: false);
        using TailAnswer answer = new(new TailRequest(1 << 20, [(3, 0), (1, 0)]));
        Assert.Equal(turn, answer.TurnOf(store.Machine));
    }

    [Fact]
    public void FullAnswer_HasTheOldestChunksOfAllShards()
    {
        TestStore store = new(shardFunction: ShardFunction.HashTag(4));
        store.ApplyPayload(TailCommand.Start(1, chunkBytes: 1).Encode(), wantResult: false);
        for (int i = 1; i <= 400; i++) store.Apply1(0, TestStore.Put(i, $"key{i}", new string('v', 100)));
        using TailAnswer answer = new(new TailRequest(4_000, [(0, 1), (1, 1), (2, 1), (3, 1)]));
        int[] parts = new int[4];
        for (ReadOnlyMemory<byte> rest = answer.Add(store.Machine).Encode(); !rest.IsEmpty;) parts[TailPart.Take(ref rest).Shard]++;
        Assert.InRange(parts.Min(), Math.Max(2, parts.Max() - 1), parts.Max());
    }

    [Fact]
    public void Chunks_AreHiddenFromClients_AndCannotBeWritten()
    {
        TestStore store = new();
        store.ApplyPayload(TailCommand.Start(1, chunkBytes: 1).Encode(), wantResult: false);
        long version = store.Apply1(0, TestStore.Put(1, "key", "value")).Version;
        Assert.Contains(store.Machine.DescribeTails(), static tail => tail.Bytes > 0);
        Assert.Equal(["key"], store.Scan().Keys);
        Assert.Equal((1, 8), (store.Machine.Statistics.Keys, store.Machine.Statistics.Bytes));
        Assert.Equal(1, store.Machine.CaptureItems().Count([.. Enumerable.Range(0, 64)], KeyRange.All));

        WriteBatchBuilder batch = new(KeyValueLimits.Default);
        batch.Begin(TestStore.Client(0));
        batch.TryAdd(TestStore.Delete(2, "key") with { Key = ArchivedKeys.ChunkOf(version) });
        Assert.Contains("Only the store", store.Machine.Validate(batch.ToArray(), isQuery: false));
    }

    [Fact]
    public void Commands_NeedTheirClusterVersion_AndTheirForm()
    {
        Assert.Contains("cluster version 8", new TestStore(version: 7).Machine.Validate(TailCommand.Stop.Encode(), isQuery: false));
        byte[][] malformed = [[TailCommand.FirstByte], TailCommand.Trim([1]).Encode(), TailCommand.Start(1, 0).Encode()];
        Assert.All(malformed, static entry => Assert.Contains("malformed", new KeyValueStateMachine().Validate(entry, isQuery: false)));
    }
}

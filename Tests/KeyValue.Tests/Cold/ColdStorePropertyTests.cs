using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Simulation;
using Quorleans.Tests.Shared;
using static Quorleans.KeyValue.Tests.ColdStore;

namespace Quorleans.KeyValue.Tests;

/// <summary>
/// Replicas with files follow the log of a store that keeps everything in memory. Between any two steps they evict, write checkpoints,
/// merge, finish old fetches, lose their power and receive each other's runs.
/// </summary>
[Slow]
public sealed class ColdStorePropertyTests
{
    [Fact]
    public void StoresWithFiles_GiveTheResultsOfAStoreInMemory_WhateverTheyEvictAndMerge()
    {
        Dictionary<string, long> reached = [];
        for (int seed = 1; seed <= Depth.Of(600); seed++)
        {
            try
            {
                Run(seed, reached);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"Seed {seed} has failed: {e.Message}", e);
            }
        }

        string[] cases =
        [
            "fetched key", "late fetch", "merge", "whole transfer", "partial transfer", "restart", "cold chunk", "cold import", "cold tail",
        ];
        Assert.All(cases, name => Assert.True(reached.GetValueOrDefault(name) >= 20, $"{name}: {reached.GetValueOrDefault(name)} times"));
    }

    private static void Run(int seed, Dictionary<string, long> reached)
    {
        Random random = new(seed);
        List<HistoryStep> steps = new RandomHistory(random, 250).Steps;
        Follower[] followers = [.. Enumerable.Range(0, 3).Select(i => new Follower(steps, new Random((seed * 3) + i), reached))];
        while (followers.Any(follower => follower.Store.Index < steps.Count))
        {
            Follower follower = followers[random.Next(3)], leader = followers[random.Next(3)];
            if (leader.Store.HasManifest && leader.Store.SnapshotIndex > follower.Store.Index && random.Next(3) == 0)
                follower.Receive(leader);
            for (int i = random.Next(25); i > 0 && follower.Store.Index < steps.Count; i--) follower.Step();
        }

        foreach (Follower follower in followers) follower.End();
    }

    private sealed class Follower
    {
        private readonly List<HistoryStep> _steps;
        private readonly Random _random;
        private readonly Dictionary<string, long> _reached;
        private readonly int _evictsOneIn;

        // Work on other threads. Each call does the next step, and returns false after the last.
        private readonly List<IEnumerator<bool>> _pending = [];

        public Follower(List<HistoryStep> steps, Random random, Dictionary<string, long> reached)
        {
            (_steps, _random, _reached, _evictsOneIn) = (steps, random, reached, random.GetItems([1, 3, 40], 1)[0]);
            Store = new ColdStore(RandomHistory.NewMachine, random.Next(), random.GetItems([32, 128, 4096], 1)[0]) { Meanwhile = Disturb };
        }

        public ColdStore Store { get; }

        private HistoryStep Current => _steps[(int)Store.Index - 1];

        public void Step()
        {
            HistoryStep step = _steps[(int)Store.Index];
            long fetched = Store.Files.Cache.FetchedKeys;
            if (Store.Machine.State.Slots[0].Import is { Shard.Cache.IsPartial: true }) Reach("cold import");
            Assert.Equal(step.Result, Store.Apply(step.Entry));
            Reach("fetched key", Store.Files.Cache.FetchedKeys - fetched);
            Assert.Equal(step.Digest, Store.Machine.Digest);
            if (Store.Files.IsActive && !Store.IsWritingCheckpoint && _random.Next(6) == 0) Store.BeginCheckpoint(_random.Next(2) == 0);
            if (!Store.Files.IsActive && _random.Next(10) == 0) Store.Checkpoint();
            Disturb();
            foreach ((byte[] read, byte[] answer) in step.Reads) Check(read, answer);
            if (_random.Next(5) == 0) _pending.Add(ReadTails(OnLoop(() => RandomHistory.ReadTails(Store.Machine)), step.Tails));
            if (_random.Next(15) == 0) _pending.Add(Capture(OnLoop(Store.Machine.CaptureItems), step.Items));
            if (_random.Next(100) > 0) return;
            _pending.Clear();
            Store.Restart((UnsyncedFate)_random.Next(3));
            Reach("restart");
        }

        public void Receive(Follower leader)
        {
            long sent = Store.Receive(leader.Store, 1 + _random.Next(400), _random.Next(-20, 20));
            Reach(sent < Store.Files.Current!.Length ? "partial transfer" : "whole transfer");
            Assert.Equal(Current.Digest, Store.Machine.Digest);
            AssertSame(Current.Items, OnLoop(Store.Machine.CaptureItems));
        }

        /// <summary>Checks the disk alone, and that no file stays without a reason.</summary>
        public void End()
        {
            while (_pending.Count > 0) Continue(0);
            Store.Checkpoint();
            Store.Checkpoint();
            if (_random.Next(2) == 0) Store.Restart(UnsyncedFate.Random);
            Assert.Equal(Current.Digest, Store.Machine.Digest);
            AssertSame(Current.Items, OnLoop(Store.Machine.CaptureItems));
            Store.Remove();
            Assert.Empty(Store.RunFiles);
            Assert.Empty(Store.Damage);
            Store.Dispose();
        }

        private static void AssertSame(ItemCapture expected, ItemCapture actual)
        {
            int[] shards = [.. expected.Shards.Select(static shard => shard.Shard.Value)];
            KeyRange middle = new("c03"u8.ToArray(), "e07"u8.ToArray());
            foreach ((KeyRange range, bool isReverse) in ((KeyRange, bool)[])[(KeyRange.All, false), (KeyRange.All, true), (middle, true)])
            {
                byte[] items = actual.Read(shards, range, isReverse, hasValues: true, 1 << 20, out _);
                Assert.Equal(expected.Read(shards, range, isReverse, hasValues: true, 1 << 20, out _), items);
                Assert.Equal(expected.Count(shards, range), actual.Count(shards, range));
            }

            foreach (int shard in shards) Assert.Equal(expected.Read(shard, [], 1 << 20, out _), actual.Read(shard, [], 1 << 20, out _));
            foreach (int shard in shards) Assert.Equal(OriginOf(expected, shard), OriginOf(actual, shard));
            actual.Release();

            static byte[] OriginOf(ItemCapture items, int shard) =>
                items.Read([shard], KeyRange.OfKey(ArchivedKeys.Tail), isReverse: false, hasValues: true, 1 << 20, out _);
        }

        private static IEnumerator<bool> Capture(ItemCapture actual, ItemCapture expected)
        {
            for (int i = 0; i < 5; i++) yield return true;
            AssertSame(expected, actual);
        }

        private IEnumerator<bool> ReadTails(TailAnswer answer, byte[] expected)
        {
            yield return true;
            if (answer.ReadsDisk) Reach("cold tail");
            using (answer) Assert.Equal(expected, answer.Encode().ToArray());
        }

        private void Check(byte[] read, byte[] expected)
        {
            byte[] answer = Store.Query(read);
            if (KeyValueCodec.IsInternal(read))
            {
                // A replica loses the view of a copy when it restarts.
                Assert.False(PullAnswer.Read(answer, out PullAnswer pulled).IsError);
                if (pulled.Kind == PullKind.NoView) return;
                if (Store.Machine.State.IsPartial) Reach("cold chunk");
            }

            Assert.Equal(expected, answer);
        }

        private void Disturb()
        {
            if (Store.IsWritingCheckpoint && _random.Next(3) == 0) Store.ContinueCheckpoint(fails: _random.Next(8) == 0);
            if (_random.Next(_evictsOneIn) == 0) OnLoop(() => Store.Files.Evict(_random.Next(2) == 0 ? long.MaxValue : _random.Next(1000)));
            if (_random.Next(2) == 0) OnLoop(Store.Files.Measure);
            if (_random.Next(3) == 0) Store.DeleteFiles();
            if (_pending.Count > 0) Continue(_random.Next(_pending.Count));
            if (_pending.Count > 6) return;
            if (_random.Next(4) == 0 && OnLoop(() => Store.Files.BeginMerge(long.MaxValue, _random.Next(4) == 0)) is { } merge)
                _pending.Add(Merge(merge));
            if (_random.Next(8) == 0 && OnLoop(() => Store.Files.Preload(long.MaxValue)) is { } preload) _pending.Add(Fetch(preload));

            // The keys of any entry, so that they are often written, checkpointed and evicted before the fetch ends.
            ReadOnlyMemory<byte> payload = _steps[_random.Next(_steps.Count)].Entry.Payload;
            if (_random.Next(3) == 0 && OnLoop(() => Store.Files.Prefetch(payload, FetchPurpose.Ahead)) is { } fetch)
                _pending.Add(Fetch(fetch));
        }

        private void Continue(int index)
        {
            if (!_pending[index].MoveNext()) _pending.RemoveAt(index);
        }

        private IEnumerator<bool> Fetch(IFetch fetch)
        {
            yield return true;
            Read(fetch);
            long checkpoints = Store.Files.Checkpoints;
            for (int i = _random.Next(12); i > 0; i--) yield return true;
            if (Store.Files.Checkpoints > checkpoints) Reach("late fetch");
            OnLoop(fetch.Accept);
            OnLoop(fetch.Dispose);
        }

        private IEnumerator<bool> Merge(IMerge merge)
        {
            yield return true;
            merge.Run(CancellationToken.None);
            for (int i = _random.Next(4); i > 0; i--) yield return true;
            OnLoop(merge.Complete);
            OnLoop(merge.Dispose);
            Reach("merge");
        }

        private void Reach(string name, long times = 1) => _reached[name] = _reached.GetValueOrDefault(name) + times;
    }
}

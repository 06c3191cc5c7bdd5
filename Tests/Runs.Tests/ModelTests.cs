using CsCheck;
using Quorleans.Simulation;
using Quorleans.Tests.Shared;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

/// <summary>Compares a shard's runs with a sorted dictionary, through checkpoints, merges, restarts and copies.</summary>
public sealed class ModelTests
{
    private static readonly Gen<string> Keys = Gen.Select(
        OneOf("", "a", "grain/" + new string('x', 120), "\u00ff\u00ff"),
        Gen.String[OneOf('\0', 'a', 'b', '\u00ff'), 0, 4],
        (prefix, rest) => prefix + rest);

    /// <summary>A negative length deletes the key.</summary>
    private static readonly Gen<(string Key, int Length, bool Expires)[]> Changes =
        Gen.Select(Keys, Gen.Frequency((6, Gen.Int[-5, 12]), (2, Gen.Int[28, 70]), (1, Gen.Int[0, 700])), Gen.Bool).Array[0, 90];

    private static readonly Gen<RunOptions> Options = Gen.Select(
        OneOf(32, 33, 64, 200, 4096), OneOf(7, 100, 5000), OneOf(0, 600, 1 << 20), Gen.Int[1, 3],
        (block, buffer, cache, files) =>
            new RunOptions { BlockBytes = block, BufferBytes = buffer, CacheBytes = cache, MaxOpenFiles = files });

    private enum Then
    {
        Nothing,
        FollowPolicy,
        MergeSome,
        MergeWhole,
        Restart,
        MoveToOtherNode,
    }

    [Fact, Slow]
    public void Runs_EqualASortedDictionary_AfterEachStep() =>
        Gen.Select(Changes, Gen.Enum<Then>(), Options, Keys.Array[4], Gen.Int[0, 1000]).Array[1, 10].Sample(
            steps =>
            {
                using var shard = new Shard(steps[0].Item3);
                foreach (((string, int, bool)[] changes, Then then, RunOptions options, string[] probes, int choice) in steps)
                {
                    shard.Checkpoint(changes);
                    shard.Do(then, options, choice);
                    shard.Compare(probes, choice);
                }
            },
            iter: Depth.Of(1500), threads: 1);

    [Fact]
    public void LongKeysAndValues_AreReadBack_WithTheLargestBlocks()
    {
        using RunStore store = Store(new SimulatedDisk(1), new RunOptions { BlockBytes = 8192 });
        Entries entries = Empty();
        for (int i = 0; i < 40; i++)
            entries[$"{i / 2:d2}".PadRight(65535, 'k') + (i % 2)] = new Entry(new string('v', i == 7 ? 3 << 20 : i * 431), i + 1);
        for (int i = 0; i < 30_000; i++) entries[$"s{i:d5}"] = new Entry("", long.MaxValue - i);
        Run[] runs = Write(store, entries);

        RunScrub.Verify(runs[0]);
        Assert.True(entries.All(pair => Find(runs, pair.Key) == pair.Value));
        Assert.True(entries.Reverse().SequenceEqual(Drain(RunCursor.Backward(runs))));
    }

    private static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(i => values[i]);

    private sealed class Shard : IDisposable
    {
        private readonly Entries _model = Empty();
        private SimulatedDisk _disk = new(1);
        private RunStore _store;
        private Run[] _runs = [];
        private long _revision;

        public Shard(RunOptions options) => _store = Store(_disk, options);

        public void Dispose() => _store.Dispose();

        public void Checkpoint((string Key, int Length, bool Expires)[] changes)
        {
            Entries changed = Empty();
            foreach ((string key, int length, bool expires) in changes)
            {
                int period = length % 2 == 0 ? 3 : 256;
                string? value = length < 0 ? null : Text([.. Enumerable.Range(0, length).Select(i => (byte)((i % period) + _revision))]);
                _model[key] = changed[key] = new Entry(value, ++_revision, expires && value is not null);
            }

            RunFormat format = changes.Length % 3 == 0 ? RunFormat.Plain : RunFormat.Compressed;
            Run[] written = Write(_store, format, Mixed(changes.Length % 4), changed, Mixed(2));
            Release([written[0], written[2]]);
            _runs = [written[1], .. _runs];
        }

        public void Do(Then then, RunOptions options, int choice)
        {
            int start = choice % _runs.Length;
            if (then == Then.MergeSome) Apply(new MergePlan(start, 1 + (choice / 10 % (_runs.Length - start)), IsWhole: false), choice);
            if (then == Then.MergeWhole) Apply(new MergePlan(0, _runs.Length, IsWhole: true), choice);
            long live = _model.Sum(pair => pair.Value.Value is { } value ? pair.Key.Length + value.Length : 0);
            while (then == Then.FollowPolicy && MergePolicy.Choose(_runs, live, choice % 2 == 0) is { } plan) Apply(plan, choice);
            if (then is not (Then.Restart or Then.MoveToOtherNode)) return;

            using RunStore old = _store;
            if (then == Then.Restart) _disk.Restart(UnsyncedFate.Lost);
            else _disk = new SimulatedDisk(1);
            _store = Store(_disk, options, (ulong)choice);
            _runs = [.. _runs.Select(run => then == Then.Restart ? Reopen(run) : Copy(run, _store, 1 + choice))];
            _store.DeleteUnknown();
        }

        public void Compare(string[] probes, int choice)
        {
            _store.DeleteUnused();
            Assert.Equal(_runs.Select(run => run.Info.File).Order(StringComparer.Ordinal), _disk.List());
            foreach (Run run in _runs) RunScrub.Verify(run);
            foreach (string key in _model.Keys.Concat(probes))
            {
                Entry? expected = _model.GetValueOrDefault(key);
                Assert.Equal(expected, Find(_runs, key));
                if (expected?.Value is not { } value) continue;
                UInt128 hash = Hash(Bytes(key), Bytes(value), expected.Version);
                var head = new RunItem(false, expected.Version, expected.Expires, value.Length, null, hash);
                Assert.Equal(head, Run.Find(_runs, Bytes(key), withValue: false));
            }

            AssertSame(_model, Drain(RunCursor.Whole(_runs)));
            AssertSame(_model.Reverse(), Drain(RunCursor.Backward(_runs)));
            foreach (string probe in probes)
            {
                bool inclusive = ++choice % 2 == 0;
                long after = choice % 3 == 0 ? RunCursor.AllRevisions : choice % (_revision + 1);
                KeyValuePair<string, Entry>[] later = [.. _model.Where(pair => pair.Value.Version > after)];
                AssertSame(
                    later.Where(pair => string.CompareOrdinal(pair.Key, probe) >= (inclusive ? 0 : 1)),
                    Drain(RunCursor.Forward(_runs, Bytes(probe), inclusive, after)));
                AssertSame(
                    later.Where(pair => probe.Length == 0 || string.CompareOrdinal(pair.Key, probe) < 0).Reverse(),
                    Drain(RunCursor.Backward(_runs, Bytes(probe), after)));

                string end = probes[choice / 2 % probes.Length];
                var within = _model.Where(pair =>
                    string.CompareOrdinal(pair.Key, probe) >= 0 && (end.Length == 0 || string.CompareOrdinal(pair.Key, end) < 0)).ToArray();
                AssertSame(within, Drain(RunCursor.Within(_runs, Bytes(probe), Bytes(end), backward: false)));
                AssertSame(Enumerable.Reverse(within), Drain(RunCursor.Within(_runs, Bytes(probe), Bytes(end), backward: true)));
            }

            Assert.InRange(_store.Cache.Bytes, 0, _store.Options.CacheBytes);
            Assert.InRange(_store.Handles.Count, 0, _store.Options.MaxOpenFiles);
        }

        private Run Reopen(Run run)
        {
            int at = 0;
            byte[] bytes = run.Info.ToBytes();
            var info = RunInfo.Read(bytes, ref at);
            Assert.Equal((run.Info, bytes.Length), (info, at));
            return _store.Open(info);
        }

        private void Apply(MergePlan plan, int stepBytes)
        {
            Run[] before = _runs;
            _runs = Merge(before, plan, stepBytes);
            Release(before.Except(_runs));
            if (!plan.IsWhole) return;
            foreach (string key in _model.Keys.Where(key => _model[key].Value is null).ToArray()) _model.Remove(key);
        }
    }
}

using Quorleans.Raft.Storage;
using Quorleans.Simulation;
using static Quorleans.Runs.Tests.Fixture;

namespace Quorleans.Runs.Tests;

/// <summary>
/// A power failure at each disk operation of checkpoints, merges, a copy and deletions. The commit point is outside the disk, as the log's
/// record is outside the runs, so no sync of a manifest can make up for one that the runs lack.
/// </summary>
public sealed class CrashPointTests
{
    private const int Rounds = 12;

    public static MatrixTheoryData<CrashMoment, UnsyncedFate> Crashes => new(Enum.GetValues<CrashMoment>(), Enum.GetValues<UnsyncedFate>());

    [Theory, Slow]
    [MemberData(nameof(Crashes))]
    public void CommittedRuns_SurviveAndWorkContinues_AfterACrashAtEachOperation(CrashMoment moment, UnsyncedFate fate)
    {
        var whole = new Node(new SimulatedDisk(0));
        whole.Work();
        Assert.InRange(whole.Disk.Operations, 100, 1000);
        Assert.Contains(whole.Plans, plan => plan.IsWhole);
        Assert.Contains(whole.Plans, plan => !plan.IsWhole);
        for (int operation = 0; operation < whole.Disk.Operations; operation++)
        {
            var node = new Node(new SimulatedDisk(operation));
            node.Disk.CrashAt(operation, moment);
            Assert.Throws<SimulatedCrashException>(node.Work);
            node.Disk.Restart(fate);
            node.Work();
            node.Disk.Restart(fate);
            node.Work();
        }
    }

    [Theory]
    [InlineData("full")]
    [InlineData("write")]
    [InlineData("sync")]
    public void Merge_LeavesItsInputsAndNoFile_IfTheDiskFails(string fault)
    {
        var disk = new SimulatedDisk(1);
        using RunStore store = Store(disk);
        Run[] runs = Write(store, Mixed(40));
        (disk.FailWrites, disk.FailSyncs) = (fault == "write", fault == "sync");
        if (fault == "full") disk.Capacity = disk.UsedBytes + 300;

        Exception error = Assert.ThrowsAny<DiskException>(() => Merge(runs, new MergePlan(0, 1, IsWhole: true)));

        Assert.Equal(fault == "full", error is DiskFullException);
        Assert.Equal([runs[0].Info.File], disk.List());
        AssertSame(Mixed(40), Drain(RunCursor.Whole(runs)));
    }

    /// <summary>Two shards that share their checkpoint files.</summary>
    private sealed class Node(SimulatedDisk disk)
    {
        private RunInfo[][] _manifest = [[], []];
        private Run[][] _shards = [];
        private int _rounds;
        private ulong _starts;

        public SimulatedDisk Disk => disk;

        public List<MergePlan> Plans { get; } = [];

        /// <summary>Recovers, checks the committed state, and does the remaining rounds.</summary>
        public void Work()
        {
            using RunStore store = Store(disk, seed: ++_starts);
            _shards = [.. _manifest.Select(runs => runs.Select(store.Open).ToArray())];
            store.DeleteUnknown();
            Check();
            while (_rounds < Rounds)
            {
                Run[] written = Write(store, Changes(0, _rounds), Changes(1, _rounds));
                _rounds++;
                Commit(store, [[written[0], .. _shards[0]], [written[1], .. _shards[1]]]);
                for (int shard = 0; shard < 2; shard++) MergeAsDue(store, shard);
                if (_rounds == 3) Commit(store, [[Copy(_shards[0][0], store, 100), .. _shards[0][1..]], _shards[1]]);
            }

            Check();
        }

        private static Entries Changes(int shard, int round) =>
            Mixed(round == 0 ? 20 : 8, after: 101 * round, stride: 1 + shard + (round % 2));

        private void MergeAsDue(RunStore store, int shard)
        {
            while (MergePolicy.Choose(_shards[shard], liveBytes: 1 << 20, allowsWhole: shard == 0) is { } plan)
            {
                Plans.Add(plan);
                Run[][] next = [.. _shards];
                next[shard] = Merge(_shards[shard], plan);
                Commit(store, next);
            }
        }

        private void Commit(RunStore store, Run[][] next)
        {
            _manifest = [.. next.Select(runs => runs.Select(run => run.Info).ToArray())];
            Release(_shards.SelectMany(runs => runs).Except(next.SelectMany(runs => runs)));
            _shards = next;
            store.DeleteUnused();
        }

        private void Check()
        {
            Assert.Equal(_manifest.SelectMany(runs => runs).Select(run => run.File).Distinct().Order(StringComparer.Ordinal), disk.List());
            for (int shard = 0; shard < 2; shard++)
            {
                Entries expected = Empty();
                for (int round = 0; round < _rounds; round++)
                {
                    foreach ((string key, Entry entry) in Changes(shard, round)) expected[key] = entry;
                }

                foreach (Run run in _shards[shard]) RunScrub.Verify(run);
                AssertSame(expected.Where(IsItem), Drain(RunCursor.Whole(_shards[shard])).Where(IsItem));
            }
        }

        private static bool IsItem(KeyValuePair<string, Entry> pair) => pair.Value.Value is not null;
    }
}

using Quorleans.KeyValue.Autopilot;
using Quorleans.Tests.Shared;
using Xunit;
using static Quorleans.Simulation.Tests.ModelData;

namespace Quorleans.Simulation.Tests;

/// <summary>The planner with 64 GiB of data, on more nodes than one group has.</summary>
public sealed class GrowthTests
{
    private const long Period = 10 * ModelCluster.Second;
    private readonly ModelCluster _cluster = new(3) { GrainsFollowShards = true };
    private readonly ModelData _data;
    private readonly List<string> _nodes = ["n1", "n2", "n3"];
    private int _last = 3;

    public GrowthTests() => _cluster.Data = _data = new ModelData(_cluster, GiB);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Depth.Of(72))];

    private IEnumerable<GroupView> DataGroups => _cluster.Groups.Values.Where(static group => group.HoldsData);

    [Theory]
    [InlineData(6, 12)]
    [InlineData(4, 5, 6, 7, 8, 9)]
    public void GrowthInSteps_GivesEachNodeOneLeader(params int[] sizes)
    {
        foreach (int size in sizes)
        {
            Add(size - _nodes.Count);
            _cluster.Settle(Period);
            Assert.Equal(_nodes.Order(), DataGroups.Select(static group => group.Leader!).Order());
            RequireEvenShares();
        }

        TestContext.Current.TestOutputHelper!.WriteLine($"copied: {(double)_data.CopiedBytes / _data.Bytes:F2}");
        Assert.InRange(_data.CopiedBytes, _data.Bytes, 6.5 * _data.Bytes);
    }

    [Theory]
    [InlineData(6)]
    [InlineData(12)]
    [InlineData(30)]
    public void WithoutThePlacement_AtMostHalfOfTheNodesLead(int size)
    {
        _cluster.GrainsFollowShards = false;
        Add(size - 3);
        _cluster.Settle(Period);
        Assert.InRange(DataGroups.DistinctBy(static group => group.Leader).Count(), size / 3, size / 2);
    }

    [Theory]
    [InlineData(3, 3, 3)]
    [InlineData(3, 3, 1)]
    [InlineData(3, 1, 1)]
    [InlineData(6, 1, 1)]
    public void FillingDisks_AreRelievedByFurtherNodes(int size, int filling, int added)
    {
        Add(size - 3);
        _cluster.Settle(Period);
        foreach (string node in _nodes[..filling]) _data.Disks[node] = _data.BytesOn(node) * 10 / 9;
        Add(added);
        _cluster.Settle(Period);
        Assert.All(_nodes, node => Assert.InRange(_data.FillOf(node), 0, DiskBudget.Filling));
        Assert.Null(_cluster.Last.MissingSpace);
    }

    [Fact]
    public void FullDisks_AreNamedWithTheMissingSpace_UntilThreeNodesHelp()
    {
        foreach (string node in _nodes) _data.Disks[node] = 64 * GiB;
        _cluster.Settle(Period);
        Assert.Matches("n1, n2, n3 .* lack about 60 GiB", _cluster.Last.MissingSpace);
        Add(3);
        _cluster.Settle(Period);
        Assert.Null(_cluster.Last.MissingSpace);
    }

    [Fact]
    public void Copies_BetweenDifferentNodes_RunSideBySide()
    {
        Add(29);
        _cluster.Settle(Period);
        Add(16);
        for (int i = 0; i < 20 && _cluster.Last.Steps.Count == 0; i++) _cluster.Run(Period, Period);
        Assert.InRange(_cluster.Last.Steps.OfType<ChangeMembers>().Count(), 8, 16);
    }

    [Fact]
    public void NodeInACrashLoop_DoesNotStopTheGrowth()
    {
        Add(3);
        _cluster.Settle(Period);
        Add(6);
        Flap("n5", times: 30);
        Assert.All(_nodes[6..], node => Assert.NotEqual(0, _data.BytesOn(node)));
    }

    [Theory, Slow, MemberData(nameof(Seeds))]
    public void GeneratedHistory_ComesToRest_AfterBoundedCopies(int seed)
    {
        Random random = new(seed);
        bool hasZones = seed % 2 == 0;
        int most = seed % 6 < 2 ? 64 : 12;
        for (int step = 0; step < 8; step++)
        {
            string node = _nodes[random.Next(_nodes.Count)];
            Action[] events =
            [
                () => Add(random.Next(Math.Min(most - _last, most / 2) + 1)),
                () => Remove(node),
                () => Flap(node, random.Next(1, 8)),
                () => _data.Disks[node] = (_data.BytesOn(node) * random.Next(100, 160) / 100) + GiB,
                () => Write(random),
                () => LoseForAWhile(hasZones ? [.. _nodes.Where(other => ZoneOf(other) == ZoneOf(node))] : [node]),
            ];
            events[step < 2 ? 0 : random.Next(events.Length)]();
            foreach (string one in hasZones ? _nodes : []) _cluster.Change(one, view => view with { Zone = ZoneOf(one) });
            Settle();
            if (_nodes.Exists(one => _data.FillOf(one) > DiskBudget.Filling + 0.001)) Assert.NotNull(_cluster.Last.MissingSpace);
        }

        _data.Disks.Clear();
        foreach (string node in _nodes) _cluster.Change(node, static view => view with { Zone = "" });
        Settle();
        RequireEvenShares();
    }

    private static string ZoneOf(string node) => $"z{int.Parse(node.AsSpan(1), provider: null) % 3}";

    private void Settle()
    {
        _data.CopiedBytes = 0;
        _cluster.Taken.Clear();
        _cluster.Settle(Period);
        Assert.InRange(_data.CopiedBytes, 0, 6 * _data.Bytes);

        // A move back and forth would repeat a copy.
        Assert.Distinct(_cluster.Taken.Where(static step => step is MoveShard or ChangeMembers { Add: not null })
            .Select(static step => step.Action));
    }

    private void RequireEvenShares()
    {
        Assert.InRange(SpreadOf(DataGroups.Select(group => _data.Shards.Count(shard => shard.Gid == group.Gid))), 0, 1);
        Assert.InRange(SpreadOf(_nodes.Select(node => DataGroups.Count(group => group.IsOn(node)))), 0, _nodes.Count > 5 ? 1 : 64);
        Assert.InRange(SpreadOf(_nodes.Select(node => DataGroups.Count(group => group.Leader == node))), 0, 1);

        static int SpreadOf(IEnumerable<int> counts) => counts.Order().ToArray() is [var least, .., var most] ? most - least : 0;
    }

    private void Add(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _nodes.Add($"n{++_last}");
            _cluster.Start(_nodes[^1]);
        }
    }

    // An operator removes a node only if the others have room for its data.
    private void Remove(string node)
    {
        if (_nodes.Except([node, .. _data.Disks.Keys]).Count() < 3) return;
        _nodes.Remove(node);
        _cluster.Stop(node);
    }

    private void Write(Random random)
    {
        foreach (ShardView shard in _data.Shards)
        {
            long room = _cluster.Groups[$"g{shard.Gid}"].Members.Min(member => _data.SpaceOf(member.Node).FreeBytes);
            _data.Shards[shard.Number] = shard with { Bytes = shard.Bytes + Math.Min(room, random.NextInt64(GiB / 2)) };
        }
    }

    private void LoseForAWhile(string[] nodes)
    {
        _cluster.Stop(nodes);
        Settle();
        foreach (string node in nodes) _cluster.Start(node);
    }

    private void Flap(string node, int times)
    {
        for (int i = 0; i < times; i++)
        {
            _cluster.Stop(node);
            _cluster.Run(2 * Period, Period);
            _cluster.Start(node);
            _cluster.Run(2 * Period, Period);
        }
    }
}

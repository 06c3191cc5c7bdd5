using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>The writer n1 of nine nodes. It has shard 0; by the map, shard 1 is on n4, n6 and n8.</summary>
public sealed class NodeChooserTests
{
    private static readonly ChangesEnd Served = new(ChangesStatus.Ok, To: 1, Head: -1, Node: null, HasMore: true);
    private readonly NodeChooser _chooser = new("n1", shardCount: 2)
    {
        Nodes = [.. Enumerable.Range(1, 9).Select(static number => $"n{number}")],
        Map = new(1, 1, [new(1, 1, 1, 0, 0), new(2, 1, 2, 0, 0)], [Group(1, "n2", "n1", "n3"), Group(2, "n4", "n6", "n8")], [], []),
    };

    private long _nowMs = 1_000_000;

    [Fact]
    public void Shard_IsAskedOnlyWhereItIs_AlsoAfterALongTime()
    {
        Assert.Equal("n1", _chooser.Of(0, _nowMs));
        Assert.Equal(["n4"], Search(servedBy: "n4"));
        Assert.Equal(["n4", "n6", "n8"], Search(servedBy: "n8"));
        for (int round = 0; round < 30; round++) Assert.Equal(["n8"], Search(servedBy: "n8"));
        Assert.Equal(["n8", "n4"], Search(servedBy: "n4"));
    }

    [Fact]
    public void Shard_ThatAStaleMapMisplaces_IsFound_AndNotSearchedAgain()
    {
        Assert.Equal("n3", Search(servedBy: "n3")[^1]);
        for (int round = 0; round < 30; round++) Assert.InRange(Search(servedBy: "n3").Count, 1, 2);
    }

    private static GroupPlace Group(int gid, params string[] nodes) =>
        new(gid, 1, GroupPhase.Active, 1, [.. nodes.Select(static name => new ControllerNode(name, default))]);

    /// <summary>Returns the nodes that are asked for shard 1 until one serves it.</summary>
    private List<string> Search(string servedBy)
    {
        List<string> asked = [];
        for (bool isServed = false; !isServed && asked.Count < 30; _nowMs += 1_000)
        {
            asked.Add(_chooser.Of(1, _nowMs));
            isServed = asked[^1] == servedBy;
            _chooser.Take(1, isServed ? Served : null, hasAdvanced: isServed, isOverdue: false, _nowMs);
        }

        return asked;
    }
}

using System.Collections.Immutable;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Client.Tests;

public sealed class ShardingCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();

    private FakeShardController Controller => _client.Cluster.Controller;

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Join_NamesGroupAndNodes_AndShowsHowFarItIs()
    {
        Controller.Maps.Enqueue(Map(moving: true));
        Controller.Maps.Enqueue(Map(moving: false));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("join", "g2", "n1, n2"));
        JoinCommand join = Assert.IsType<JoinCommand>(Assert.Single(Controller.Commands));
        Assert.Equal((2, "n1,n2"), (join.Groups[0].Gid, string.Join(',', join.Groups[0].Nodes)));
        Assert.Equal("0 of 1 shards have moved\n1 of 1 shards have moved\n", _client.Error);
        Assert.Equal("ok, configuration 7\n", _client.Out);
    }

    [Fact]
    public async Task Move_WithoutWaiting_LooksAtNoMap()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("move", "1", "2", "--no-wait", "--json"));
        Assert.Equal(new MoveCommand(new ShardId(1), 2), Assert.Single(Controller.Commands));
        Assert.Equal(7, Assert.Single(_client.JsonLines()).GetProperty("configuration").GetInt32());
    }

    [Theory]
    [InlineData("join", "zero", "n1")]
    [InlineData("join", "2", ",")]
    [InlineData("move", "-1", "2")]
    [InlineData("leave", "g0")]
    public async Task BadArguments_AreUsageErrors_AndSendNothing(params string[] words)
    {
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(words));
        Assert.Empty(Controller.Commands);
        Assert.NotEmpty(_client.Error);
    }

    [Fact]
    public async Task Refusal_IsOneLine()
    {
        Controller.Refusal = new ShardControllerException(new ControllerResult(ControllerStatus.LastGroup, 3));
        Assert.Equal(ExitCode.Error, await _client.RunAsync("leave", "1"));
        Assert.StartsWith("error: The last group cannot leave", _client.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("join 2 n1", ControllerStatus.GroupExists, "2", "Group 2 is in the configuration already")]
    [InlineData("join 3 n9", ControllerStatus.UnknownNode, "n9", "No node 'n9' is known")]
    [InlineData("join 3 n1,n1", ControllerStatus.NodeTwice, "n1", "Node 'n1' is named twice")]
    [InlineData("leave 7", ControllerStatus.UnknownGroup, "7", "There is no group 7")]
    [InlineData("leave 1", ControllerStatus.LastGroup, "", "The last group cannot leave")]
    [InlineData("move 3 9", ControllerStatus.UnknownGroup, "9", "There is no group 9")]
    [InlineData("move 99 1", ControllerStatus.ShardOutOfRange, "99", "There is no shard 99")]
    public async Task BadInput_IsOneClearLine_AndExitStatus1(string command, ControllerStatus status, string subject, string message)
    {
        Controller.Refusal = new ShardControllerException(new ControllerResult(status, 3, subject));
        Assert.Equal(ExitCode.Error, await _client.RunAsync(command.Split(' ')));
        Assert.StartsWith($"error: {message}", _client.Error, StringComparison.Ordinal);
        Assert.Single(_client.Error.TrimEnd('\n').Split('\n'));
        Assert.Empty(_client.Out);
    }

    [Fact]
    public async Task Rebalance_AsDryRun_ChangesNothing()
    {
        Controller.Plan = new PlanAnswer(new ControllerResult(ControllerStatus.Ok, 3), [new PlannedChange(new ShardId(1), 2, 1, 2)]);
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("rebalance", "--dry-run"));
        Assert.Equal("shard 1: g2 -> g1\n1 shards would move\n", _client.Out);
        Assert.Empty(Controller.Commands);
    }

    [Theory]
    [InlineData(true, "g1  n1,n2  shards 0-2, 4\ng2  n3  shards 3\n")]
    [InlineData(false, "g1 on n1, n2: shards 0 1 2 4\ng2 on n3: shards 3\n")]
    public async Task Query_ShowsRangesOnATerminal_AndEachShardToAScript(bool isTerminal, string groups)
    {
        using ClientHarness client = new(isTerminal);
        ShardConfiguration configuration = new(2, [1, 1, 1, 2, 1], [new(1, 1, ["n1", "n2"]), new(2, 2, ["n3"])]);
        client.Cluster.Controller.Configuration = new ConfigurationAnswer(1, configuration);
        Assert.Equal(ExitCode.Ok, await client.RunAsync("query"));
        Assert.Equal($"configuration 2\n{groups}", client.Out);
    }

    [Fact]
    public async Task Query_OfACompactedConfiguration_IsNotMet()
    {
        Controller.Configuration = new ConfigurationAnswer(5, null);
        Assert.Equal(ExitCode.NotMet, await _client.RunAsync("query", "2"));
        Assert.Contains("the oldest one is number 5", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Shards_ShowsOwnersAndSizes()
    {
        Controller.Maps.Enqueue(Map(moving: false));
        Hold("g1", "n1", Report(0, "Serving", keys: 3), Report(1, "Absent"));
        Hold("g2", "n1", Report(0, "Absent"), Report(1, "Serving", keys: 5));
        await _client.RunAsync("shards", "--json");
        JsonElement second = _client.JsonLines()[1];
        Assert.Equal(("g2", "Serving", 5), (second.GetProperty("owner").GetString(), second.GetProperty("state").GetString(), second.GetProperty("keys").GetInt32()));
    }

    [Fact]
    public async Task Verify_IsContent_WhenAllAgree()
    {
        Controller.Maps.Enqueue(Map(moving: false));
        Hold("g1", "n1", Report(0, "Serving", keys: 3), Report(1, "Released"));
        Hold("g2", "n1", Report(0, "Absent"), Report(1, "Serving", keys: 5));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("shards", "--verify"));
        Assert.Equal("ok: 2 shards on 2 replicas are equal, without leftover data\n", _client.Out);
    }

    [Theory]
    [InlineData("Released", 4, "shard 1 on g1/n1 has 4 leftover keys (Released)")]
    [InlineData("Serving", 0, "shard 1 on g1/n1 is served, but belongs to g2")]
    public async Task Verify_FindsDataWhereNoneBelongs(string phase, int keys, string problem)
    {
        Controller.Maps.Enqueue(Map(moving: false));
        Hold("g1", "n1", Report(0, "Serving", keys: 3), Report(1, phase, keys));
        Hold("g2", "n1", Report(0, "Absent"), Report(1, "Serving", keys: 5));
        Assert.Equal(ExitCode.Error, await _client.RunAsync("shards", "--verify"));
        Assert.Contains(problem, _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Ranges_JoinNeighbours() => Assert.Equal(["0-2", "7", "9-10"], NumberRanges.Of([9, 0, 1, 2, 7, 10, 1], "-"));

    [Fact]
    public async Task Locate_ShowsTheOwner_ItsLeader_AndAMove()
    {
        Controller.Maps.Enqueue(Map(moving: true));
        Controller.Maps.Enqueue(Map(moving: false));
        _client.Cluster.ShardFunction = ShardFunction.FirstByteModulo(2);
        _client.Cluster.Replicas.Add(FakeCluster.Replica("n1", "Leader"));
        await _client.RunAsync("locate", "a");
        await _client.RunAsync("locate", "a", "--json");
        Assert.Equal("""
            shard 1  group g1 on n1  leader n1  moving to g2
            {"key":"a","shard":1,"group":"g2","nodes":["n1"],"leader":null,"movingTo":null}

            """, _client.Out);
    }

    [Fact]
    public async Task Group_IsNamedByItsNumber_AndMustExist()
    {
        Controller.Maps.Enqueue(Map(moving: false));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("add-replica", "2", "n4"));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("add-replica", "ctl", "n4"));
        Assert.Equal(ExitCode.Error, await _client.RunAsync("add-replica", "3", "n4"));
        Assert.Equal(["add g2 n4", "add ctl n4"], _client.Cluster.Administrator.Calls);
        Assert.Equal("error: There is no group 'g3'. The shards are in g1, g2.\n", _client.Error);
    }

    [Theory]
    [InlineData("members ", "g1 g2")]
    [InlineData("move 7 g", "g1 g2")]
    [InlineData("transfer-leader g1 ", "n1")]
    [InlineData("node stop --abrupt ", "n1")]
    public async Task Tab_CompletesGroupsAndNodes(string text, string expected)
    {
        Controller.Maps.Enqueue(Map(moving: false));
        Interactive.LineCompleter completer = new(_client.Context, _client.Application);
        Assert.Equal(expected.Split(' '), (await completer.CompleteAsync(text)).Words);
    }

    private void Hold(string group, string node, params ShardReport[] shards) => _client.Cluster.ShardReports[(group, node)] = shards;

    private static ShardReport Report(int shard, string phase, int keys = 0) => new() { Shard = shard, Phase = phase, Keys = keys, Epoch = 1, Digest = "00" };

    // Shard 0 belongs to g1; shard 1 belongs to g2, or is moving there.
    private static ShardMap Map(bool moving)
    {
        ImmutableArray<ControllerNode> nodes = [new ControllerNode("n1", Guid.Empty)];
        ShardPlace second = moving ? new ShardPlace(1, 1, 2, 9, 2) : new ShardPlace(2, 2, 2, 0, 0);
        return new ShardMap(9, 2, [new ShardPlace(1, 1, 1, 0, 0), second], [new GroupPlace(1, 1, GroupPhase.Active, 0, nodes), new GroupPlace(2, 9, GroupPhase.Active, 0, nodes)], [], nodes);
    }
}

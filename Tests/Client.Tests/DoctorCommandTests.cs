using System.Text.Json;
using Quorleans.Client.Tests.Fakes;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

public sealed class DoctorCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("quorleans-client-").FullName;

    public void Dispose()
    {
        _client.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Doctor_SaysWhatIsWrong_AndWhatToDo()
    {
        _client.Nodes.Overview = new ClusterOverview { Node = "n1", Shards = 64, Nodes = [new NodeOverview("n1", "Running", null, null, new NodeDetails { Node = "n1" })] };
        Assert.Equal(0, await _client.RunAsync("doctor"));
        Assert.Contains("ok       all 1 nodes answer", _client.Out, StringComparison.Ordinal);

        _client.Nodes.Overview = _client.Nodes.Overview with { Alarms = [new ClusterAlarm("no-leader", true, "Group g1 has no leader.", "Bring a majority up.")] };
        Assert.Equal(1, await _client.RunAsync("doctor"));
        Assert.Contains("serious  Group g1 has no leader.\n         → Bring a majority up.", _client.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("slow-disk", "a sync of the log", "left on its disk")]
    [InlineData("disk-space", "left on its disk", "a sync of the log")]
    [InlineData("disk-full", "left on its disk", "a sync of the log")]
    public async Task Doctor_CallsNothingOk_ThatHasAnAlarm(string alarm, string absent, string present)
    {
        _client.Nodes.Overview = new() { Node = "n1", Nodes = [NodeWithDisk()], Alarms = [new(alarm, false, "Bad.", "Act.")] };
        Assert.Equal(1, await _client.RunAsync("doctor"));
        Assert.DoesNotContain(absent, _client.Out, StringComparison.Ordinal);
        Assert.Contains(present, _client.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Doctor_SpeaksOnlyForTheNodesThatAnswer()
    {
        _client.Nodes.Overview = new() { Node = "n1", Nodes = [NodeWithDisk()] };
        await _client.RunAsync("doctor");
        Assert.Contains("every node has 2048 MiB", _client.Out, StringComparison.Ordinal);
        _client.Nodes.Overview = new() { Node = "n1", Nodes = [NodeWithDisk(), new("n2", "Unreachable", null, null, null)] };
        await _client.RunAsync("doctor");
        Assert.Matches("(?s)every node that answers has 2048 MiB.*or less on every node that answers", _client.Out);
    }

    [Fact]
    public async Task Production_ComparesTheNodes_AlsoThroughAServersJson()
    {
        Report(Node("n3"));
        Assert.Equal(0, await _client.RunAsync("doctor", "--production"));
        Report(Node("n3") with { UnmetItems = ["inferred-classes"] });
        Assert.Equal(0, await _client.RunAsync("doctor", "--production"));
        Assert.Matches("(?s)advice +On n3.*UseQuorleansStrictClasses", _client.Out);
        Report(Node("n3") with { Machine = "n1", UnmetItems = ["no-tls"], SharedSettings = ["ServiceId: b"] });
        Assert.Equal(0, await _client.RunAsync("doctor"));
        Assert.Equal(1, await _client.RunAsync("doctor", "--production"));
        Assert.Matches("(?s)n1, n3 share the machine n1.*On n3, ports accept.*ServiceId is 'a' on n1, n2, but 'b' on n3", _client.Out);
        Report(new NodeDetails { Node = "n3" });
        Assert.Equal(1, await _client.RunAsync("doctor", "--production"));
        Assert.Contains("On n3, the program is too old", _client.Out, StringComparison.Ordinal);
        Assert.Equal(2, await _client.RunAsync("doctor", "--production", "--may-stop", "n1"));

        static NodeDetails Node(string name) => new() { Node = name, Machine = name, UnmetItems = [], SharedSettings = ["ServiceId: a"] };

        void Report(NodeDetails third) => _client.Nodes.Overview = StatusPage.Read(JsonSerializer.SerializeToUtf8Bytes(new ClusterOverview
        {
            Node = "n1", Shards = 64,
            Nodes = [.. from node in new[] { Node("n1"), Node("n2"), third } select new NodeOverview(node.Node, "Running", "", "", node)],
        }));
    }

    [Fact]
    public async Task MayStop_IsRefused_WhileAnotherNodeHasNoVote()
    {
        _client.Nodes.Overview = Overview("n1", lostVote: null);
        Assert.Equal(0, await _client.RunAsync("doctor", "--may-stop", "n1"));
        Assert.Equal("ok       n1 may stop: every group keeps a majority\n", _client.Out);

        _client.Nodes.Overview = Overview("n1", lostVote: "n2");
        Assert.Equal(1, await _client.RunAsync("doctor", "--may-stop", "n1"));
        Assert.Contains("Without n1, group g1 has 1 of the 2 votes that it needs.", _client.Out, StringComparison.Ordinal);
        Assert.Contains("node replace n2", _client.Out, StringComparison.Ordinal);
        Assert.Equal(0, await _client.RunAsync("doctor", "--may-stop", "n2"));
        Assert.Equal(2, await _client.RunAsync("doctor", "--may-stop", "n7"));
        Assert.Equal(2, await _client.RunAsync("doctor", "--may-stop", "n1", "--node", "n1"));
    }

    [Fact]
    public void Doctor_UsesTheOverviewOfTheMajority_NotOfANodeThatIsCutOff()
    {
        ClusterOverview majority = Overview("n2", lostVote: null), alone = Overview(leader: null, lostVote: null);
        Assert.Same(majority, OverviewChoice.Of([("n1", alone), ("n2", majority), ("n3", null)]));
        Assert.Null(OverviewChoice.Of([("n1", null)]));
    }

    [Fact]
    public void Doctor_NamesEachNodesReason_IfNoneHasJoined()
    {
        ClusterOverview waiting = new() { Node = "n1", Nodes = [new NodeOverview("n1", "Starting", null, "no majority", null)] };
        string[] texts = [.. OverviewChoice.Of([("n1", waiting), ("n2", null)])!.Alarms.Select(static alarm => alarm.Text)];
        Assert.Contains("No node is up, so no group has a leader.", texts);
        Assert.Contains("Node n1 is not up (Starting: no majority).", texts);
        Assert.Contains("Node n2 is not up (Unreachable: nothing answers at its http port).", texts);
    }

    [Theory]
    [InlineData("doctor", "ok       all 3 nodes answer")]
    [InlineData("status", "123456789")]
    public async Task Output_BreaksNoWord_In80Columns(string command, string part)
    {
        using ClientHarness terminal = new(isTerminal: true);
        terminal.Context.Output.Ansi.Profile.Width = 80;
        terminal.Context.Output.Ansi.Profile.Capabilities.Ansi = false;
        terminal.Nodes.Overview = Overview(leader: null, lostVote: "n2");
        ReplicaStatus large = FakeCluster.Replica("n1", "PreCandidate", commit: 123456789, applied: 123456789).Status!
            with { Leader = null };
        terminal.Cluster.Replicas.AddRange([new ReplicaReport("g1", "n1", large, null), new ReplicaReport("g1", "n2", null, "gone")]);
        await terminal.RunAsync(command);
        Assert.All(terminal.Out.Split('\n'), static line => Assert.True(line.Length <= 80, line));
        Assert.Contains(part, terminal.Out, StringComparison.Ordinal);
        Assert.Contains("serious  Group g1 has no leader", terminal.Out, StringComparison.Ordinal);
        if (command == "status") Assert.Matches("Running +│ PreCandidate", terminal.Out);
    }

    private static NodeOverview NodeWithDisk() =>
        new("n1", "Running", null, null, new NodeDetails { Node = "n1", DiskBytes = 4L << 30, DiskFreeBytes = 2L << 30 });

    // In the form of an earlier program, so that the console assesses it.
    private static ClusterOverview Overview(string? leader, string? lostVote)
    {
        string[] nodes = ["n1", "n2", "n3"];
        IEnumerable<ReplicaOverview> replicas = nodes.Select(node => node == lostVote
            ? new ReplicaOverview(node, "Unreachable", "Voter", 0, 0, 0, null)
            : new ReplicaOverview(node, "Running", node == leader ? "Leader" : "Follower", 0, 0, 0, null));
        return new ClusterOverview
        {
            Node = "n1", Shards = 64, Groups = [new GroupOverview("g1", leader, 2, 64, [.. replicas])],
            Nodes = [.. nodes.Select(static node => new NodeOverview(node, "Running", null, null, new NodeDetails { Node = node }))],
        };
    }

    [Fact]
    public async Task Doctor_LooksAtAMachine_BeforeANodeIsStarted()
    {
        string config = Path.Combine(_folder, "cluster.json");
        int port = Ports.FindRun(4);
        await File.WriteAllTextAsync(config, $$"""
            { "cluster": "c",
              "nodes": [ { "name": "n1", "silo": {{port}}, "gateway": {{port + 1}}, "http": {{port + 2}}, "peer": {{port + 3}} } ] }
            """);
        await _client.RunAsync("doctor", "--config", config, "--node", "n1");
        Assert.Contains("a sync of", _client.Out, StringComparison.OrdinalIgnoreCase);
        Assert.Empty(Directory.EnumerateFileSystemEntries(Path.Combine(_folder, "data", "n1")));
        Assert.Equal(2, await _client.RunAsync("doctor", "--config", config, "--node", "n7"));
        Assert.Equal(2, await _client.RunAsync("doctor", "--node", "n1"));
    }
}

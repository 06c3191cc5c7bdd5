using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

public sealed class ReusedBufferTests
{
    [Theory]
    [InlineData("command")]
    [InlineData("query")]
    [InlineData("detached query")]
    public async Task EachCaller_GetsItsOwnResult_WhenRequestsAndResultsShareABuffer(string kind)
    {
        await using SoloNode solo = new(["g1"]);
        solo.Machines["g1"].EchoBuffer = new byte[1];
        solo.Machines["g1"].IsDetaching = kind == "detached query";
        byte[] request = new byte[1];
        List<Task<Outcome>> outcomes = [];
        for (request[0] = 1; request[0] <= 3; request[0]++)
            outcomes.Add(kind == "command" ? solo.Node.ProposeAsync("g1", 1, request) : solo.Node.QueryAsync("g1", 1, request));
        solo.Tick(1);
        Assert.Equal([1, 2, 3], (await Task.WhenAll(outcomes)).Select(static outcome => (int)outcome.Result.Span[0]));
    }

    [Fact]
    public async Task FollowerThatWasAway_GetsTheCommittedCommands()
    {
        await using NodeTrio trio = new();
        trio.Cut["n3"] = true;
        await trio.StartAllAsync();
        byte[] command = new byte[sizeof(int)];
        for (command[0] = 1; command[0] <= 3; command[0]++) await trio.CommitAsync(command);
        int committed = NodeTrio.Names.Max(name => trio.Machine(name).Count);
        trio.Cut.Clear();
        await NodeTrio.UntilAsync(() => trio.Machine("n3").Count >= committed);
        Assert.Equal([1, 2, 3], trio.Numbers("n3"));
    }
}

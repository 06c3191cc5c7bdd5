using Microsoft.Extensions.Time.Testing;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

public sealed class CutLeadersTests
{
    private static readonly GroupPlace Group =
        new(1, 1, GroupPhase.Active, 1, [new("n1", default), new("n2", default), new("n3", default)]);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task LostNodes_FailNoCut_AndSlowAnswersOnlyOne()
    {
        CutLeaders leaders = new(_time);
        Assert.Equal("n3", await AskAsync(leaders, TimeSpan.Zero));
        Assert.Null(await AskAsync(leaders, TimeSpan.FromSeconds(2)));
        Assert.Equal("n3", leaders.Of(Group));
        for (int i = 0; i < 3; i++) Assert.Equal("n3", await AskAsync(leaders, TimeSpan.FromSeconds(2)));

        await AskAsync(leaders, TimeSpan.Zero);
        Assert.Equal(TimeSpan.FromSeconds(1), leaders.TimeoutOf(Group));
    }

    [Fact]
    public async Task Hold_AfterAFollowerHasAnsweredTheRead_GoesToTheLeader()
    {
        CutLeaders leaders = new(_time);
        await AskAsync(leaders, TimeSpan.Zero);
        Assert.Equal(7, await leaders.HoldAsync(Group, static node => Task.FromResult<HoldReply?>(new(node == "n1" ? 7 : 0, "n1"))));
        Assert.Equal("n1", leaders.Of(Group));
    }

    // Only n3 is up.
    private Task<string?> AskAsync(CutLeaders leaders, TimeSpan delay) => leaders.AskAsync(Group, (node, timeout) =>
    {
        if (node != "n3") return Task.FromResult<string?>(null);
        _time.Advance(delay < timeout ? delay : timeout);
        return Task.FromResult(delay < timeout ? node : null);
    });
}

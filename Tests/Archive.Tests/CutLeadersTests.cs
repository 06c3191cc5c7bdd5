using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

public sealed class CutLeadersTests
{
    private const int Never = 8_000;
    private static readonly GroupPlace Group =
        new(1, 1, GroupPhase.Active, 1, [new("n1", default), new("n2", default), new("n3", default)]);
    private readonly VirtualTime _time = new();
    private readonly VirtualTime.Clock _clock;
    private readonly CutLeaders _leaders;

    public CutLeadersTests()
    {
        _clock = new(_time);
        _leaders = new("n2", _clock);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5_000)]
    public void LostNodes_AndSlowAnswers_FailNoCut(int delayMs) => _time.Run(async () =>
    {
        Assert.Equal("n3", await _leaders.AskAsync(Group, node => node == "n3" ? ReplyAsync(node, delayMs) : ReplyAsync(null, 0)));
        Assert.Equal(new CutRoute("n3"), _leaders.Of(Group));
    });

    // The leader n1 is frozen, and the others refuse until they have elected another one.
    [Theory]
    [InlineData(0)]
    [InlineData(2_500)]
    [InlineData(30_000)]
    public void FrozenLeader_DelaysACut_OnlyUntilItsSuccessorAnswers(int electionMs) => _time.Run(async () =>
    {
        (long electedMs, int calls) = (_time.NowMs + electionMs, 0);
        while (await _leaders.AskAsync(Group, AskAsync) is null) continue;
        Assert.InRange(_time.NowMs - electedMs, 0, 2_000);
        Assert.InRange(calls, 2, 4 + (electionMs / 500));

        Task<string?> AskAsync(string node)
        {
            calls++;
            return node == "n1" ? ReplyAsync(null, Never) : ReplyAsync(_time.NowMs >= electedMs ? node : null, 0);
        }
    });

    [Fact]
    public async Task Hold_AfterAFollowerHasAnsweredTheRead_GoesToTheLeader()
    {
        _leaders.Set(Group, "n3");
        Assert.Equal(7, await HoldAsync(static _ => true));
        Assert.Equal(new CutRoute("n1"), _leaders.Of(Group));
    }

    [Fact]
    public async Task Hold_AtALeaderBehindAPartition_GoesThroughAFollower_UntilThatFails()
    {
        _leaders.Set(Group, "n3");
        Assert.Equal(0, await HoldAsync(static route => route.Node != "n1"));
        for (int i = 0; i < 3; i++) Assert.Equal(7, await HoldAsync(static route => route.Node != "n1"));
        Assert.Equal(new CutRoute("n3", "n1"), _leaders.Of(Group));

        // The partition is over, and the follower runs a program that passes no calls on.
        Assert.Equal(0, await HoldAsync(static route => route.Leader is null));
        Assert.Equal(7, await HoldAsync(static route => route.Leader is null));
        Assert.Equal(new CutRoute("n1"), _leaders.Of(Group));
    }

    private Task<long> HoldAsync(Func<CutRoute, bool> works) => _leaders.HoldAsync(
        Group, route => Task.FromResult<HoldReply?>(works(route) ? new((route.Leader ?? route.Node) == "n1" ? 7 : 0, "n1") : null));

    private async Task<string?> ReplyAsync(string? answer, int delayMs)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(delayMs), _clock);
        return answer;
    }
}

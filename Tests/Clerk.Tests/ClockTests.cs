using CsCheck;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Tests.Shared;
using Xunit;

namespace Quorleans.Clerk.Tests;

public sealed class ClockTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1), Second = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider _right = new();

    private DateTimeOffset Now => _right.GetUtcNow();

    [Theory]
    [InlineData(1, 7L, new long[] { 7 })]
    [InlineData(2, null, new long[] { 7 })]
    [InlineData(3, 0L, new long[] { 0, 10 })]
    [InlineData(3, null, new long[] { 0, 11 })]
    [InlineData(3, null, new long[] { 0, 100, 200 })]
    [InlineData(3, 9L, new long[] { 0, 9, 10 })]
    [InlineData(4, null, new long[] { 0, 0, 100, 100 })]
    [InlineData(5, null, new long[] { 100, 100, 0 })]
    [InlineData(5, 2L, new long[] { 100, 3, 100, 1, 2 })]
    public void Quorum_IsAMajorityOfAllNodes_WithCloseClocks(int nodes, long? agreed, long[] clocks) =>
        Assert.Equal(agreed, ClockQuorum.Find(clocks, nodes, tolerance: 10));

    [Fact]
    public void Quorum_IsCloseToARightClock_WhateverAMinorityShows() =>
        Gen.Select(Gen.Long[0, 10].Array[1, 5], Gen.Long[-40, 40].Array[0, 4], Gen.Int[0, 5]).Sample((right, others, silent) =>
        {
            long[] wrong = [.. others.Take(right.Length - 1)];
            long? agreed = ClockQuorum.Find([.. right.Skip(silent), .. wrong], right.Length + wrong.Length, tolerance: 10);
            return agreed is { } time ? time is >= -10 and <= 20 : silent > 0;
        });

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task OwnClock_ThatJumps_NeverShows_AndDeletionsWaitForTheNextComparison(int hours)
    {
        NodeClocks nodes = new(_right);
        using ClusterClock clock = await nodes.OpenAsync("n1");
        nodes.Set(hours * Hour, "n1");
        _right.Advance(Second);
        Assert.Equal((Now, false, hours > 0 ? Now + Hour : Now), clock.Read());
        await clock.CompareAsync(default);
        Assert.Equal((Now, true, Now), clock.Read());
    }

    [Fact]
    public async Task OwnClock_IsUsedExactly_WhileItIsCloseToTheOthers()
    {
        NodeClocks nodes = new(_right);
        nodes.Set(3 * Second, "n3");
        using ClusterClock clock = await nodes.OpenAsync("n3");
        Assert.Equal(Now + (3 * Second), clock.GetAgreedNow());
    }

    [Fact]
    public async Task Jump_OfAMajority_IsFollowed_WithoutWaitingForThePeriodicComparison()
    {
        NodeClocks nodes = new(_right);
        nodes.Set(Hour, "n1", "n2", "n3");
        using ClusterClock clock = await nodes.OpenAsync("n1");
        await clock.StartAsync();
        nodes.Set(TimeSpan.Zero, "n2", "n1");
        await Eventually.Holds("the clock follows", () => clock.GetAgreedNow() == Now);
    }

    [Fact]
    public async Task WithoutAMajority_NothingIsAgreed_AndStampsAreThoseOfTheFastestClock()
    {
        NodeClocks nodes = new(_right) { Silent = { "n3" } };
        nodes.Set(-Hour, "n1");
        using ClusterClock clock = await nodes.OpenAsync("n1");
        Assert.Equal((null, Now), (clock.GetAgreedNow(), clock.GetLatestNow()));
    }

    [Fact]
    public async Task SilentNodes_Count_UntilTheyHaveDeparted()
    {
        NodeClocks nodes = new(_right, 5) { Silent = { "n3", "n4", "n5" }, Departed = { "n2", "n5" } };
        using ClusterClock clock = await nodes.OpenAsync("n1");
        Assert.Null(clock.GetAgreedNow());
        nodes.Departed.Add("n4");
        await clock.CompareAsync(default);
        Assert.Equal(Now, clock.GetAgreedNow());
        _right.Advance(Hour);
        Assert.Null(clock.GetAgreedNow());
    }

    [Fact]
    public async Task Pause_DuringAComparison_DoesNotShiftTheTime()
    {
        NodeClocks nodes = new(_right);
        using ClusterClock clock = await nodes.OpenAsync("n1");
        nodes.Answering = () =>
        {
            nodes.Answering = null;
            _right.Advance(30 * Second);
        };
        await clock.CompareAsync(default);
        Assert.Equal(Now, clock.GetUtcNow());
    }

    [Fact]
    public void ForwardClock_RunsOnWhenTheCalendarGoesBack_AndMeetsItAgain()
    {
        JumpingClock calendar = new(_right) { Error = Hour };
        ForwardClock clock = new(calendar);
        Assert.Equal((Now + Hour, TimeSpan.Zero), (clock.GetUtcNow(), clock.Lead));
        calendar.Error = TimeSpan.Zero;
        _right.Advance(Second);
        Assert.Equal((Now + Hour, Hour), (clock.GetUtcNow(), clock.Lead));
        calendar.Error = 2 * Hour;
        Assert.Equal((Now + (2 * Hour), TimeSpan.Zero), (clock.GetUtcNow(), clock.Lead));
    }

    [Fact]
    public void ForwardClock_FollowsSmallSteps()
    {
        JumpingClock calendar = new(_right);
        ForwardClock clock = new(calendar);
        for (int step = 0; step < 20; step++, calendar.Error -= Second, _right.Advance(Hour))
            Assert.Equal(calendar.GetUtcNow(), clock.GetUtcNow());
    }
}

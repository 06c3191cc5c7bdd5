namespace Quorleans.Chaos.Tests;

/// <summary>Each checker of the application's workloads accepts what the manual allows, and finds each planted fault.</summary>
public sealed class CheckerTests
{
    [Theory]
    [InlineData(new long[] { 4, 12 }, null)]
    [InlineData(new long[] { 4, 12, 8 }, null)]
    [InlineData(new long[] { 4 }, "12 was acknowledged at position 1")]
    [InlineData(new long[] { 4, 8 }, "12 was acknowledged at position 1")]
    [InlineData(new long[] { 4, 8, 12 }, "12 was acknowledged at position 1")]
    [InlineData(new long[] { 4, 12, 12 }, "has 12 more often")]
    [InlineData(new long[] { 4, 12, 16 }, "has 16 more often")]
    public void States_HaveEachAcknowledgedNumberOnce_AtItsPosition(long[] list, string? problem) =>
        AssertFinds(problem, States.Check([new(4, 0), new(8, null), new(12, 1)], new() { [States.KeyOf(4)] = list }));

    [Theory]
    [InlineData(7, null)]
    [InlineData(9, "s3 has written 2 times after s1")]
    public void EvictedSilo_WritesNothing(long last, string? problem) => AssertFinds(problem, Evictions.Check([new("s3", "s1", 7, last)]));

    [Fact]
    public void Partitions_CountErrorsAtHealthyHosts_UnlessAnotherFaultOverlaps()
    {
        Partitions.Fault[] faults = [Fault(100, 130, host: 2), Fault(200, 230, host: 0), Fault(190, 195, host: null)];
        (int Host, int Second)[] errors = [(0, 99), (1, 104), (0, 105), (2, 129), (1, 133), (2, 134), (1, 150), (1, 220)];
        Assert.Equal(
            "partitions of one host: 2, without another fault: 1; at healthy hosts, the latest error after a beginning: 5.0 s; "
                + "errors within 15 s of an end: 1",
            Partitions.Describe(faults, [.. errors.Select(static error => (error.Host, TimeSpan.FromSeconds(error.Second)))]));

        static Partitions.Fault Fault(int begin, int end, int? host) =>
            new(TimeSpan.FromSeconds(begin)) { End = TimeSpan.FromSeconds(end), IsolatedHost = host };
    }

    [Fact]
    public void States_MustExist() => AssertFinds("4 was acknowledged", States.Check([new(4, 0)], []));

    [Theory]
    [InlineData(5, "team-1", null)]
    [InlineData(7, "team-2", null)]
    [InlineData(4, "team-1", "must have one of")]
    [InlineData(6, "team-2", "must have one of")]
    [InlineData(5, "team-2", "must have one of")]
    public void Member_HasItsLastAcknowledgedState_OrALaterUnknownOne(long number, string team, string? problem) =>
        AssertFinds(problem, Indexes.CheckState("a", new(number, team, null), [new(5, "team-1", null), new(7, "team-2", null)]));

    [Theory]
    [InlineData("a b", "b", "a", null)]
    [InlineData("b", "b", "a", "0 entries under team-1")]
    [InlineData("a a", "b", "a", "2 entries under team-1")]
    [InlineData("a", "a b", "a", "1 entries under team-2")]
    [InlineData("a", "b", "b", "0 entries under mail-1")]
    [InlineData("a", "b", "a b", "the unique mail-1 belongs to a and b")]
    public void Indexes_HaveExactlyTheValuesOfAState(string ownTeam, string otherTeam, string ownMail, string? problem) =>
        AssertFinds(problem, Indexes.CheckEntries("a", new(1, "team-1", "mail-1"), new()
        {
            ["team-1"] = ownTeam.Split(' '), ["team-2"] = otherTeam.Split(' '), ["mail-1"] = ownMail.Split(' '),
        }));

    [Theory]
    [InlineData("kept", null)]
    [InlineData("kept unknown", null)]
    [InlineData("unknown", "kept was registered and is not stored")]
    [InlineData("kept removed", "removed was removed and is still stored")]
    public void Reminders_AreStored_UntilTheyAreRemoved(string stored, string? problem) => AssertFinds(
        problem, Reminders.CheckStored([new("kept", true), new("removed", false)], stored.Split(' ').ToDictionary(key => key, _ => 1L)));

    [Theory]
    [InlineData(100, null)]
    [InlineData(99, "has not fired")]
    [InlineData(0, "has not fired")]
    public void Reminders_FireAfterTheLastFault(long tick, string? problem) =>
        AssertFinds(problem, Reminders.CheckFired(new() { ["alarm"] = tick }, since: 100));

    [Theory]
    [InlineData(new long[] { 1, 3, 4 }, null)]
    [InlineData(new long[] { 1, 3, 4, 2 }, null)]
    [InlineData(new long[] { 1, 2, 4 }, "lacks the acknowledged events 3;")]
    [InlineData(new long[] { }, "lacks the acknowledged events 1 3 4;")]
    [InlineData(new long[] { 1, 4, 3 }, "out of order")]
    [InlineData(new long[] { 1, 3, 4, 5 }, "was not sent")]
    public void Events_ThatWereAcknowledged_ArriveInOrder(long[] received, string? problem) =>
        AssertFinds(problem, Events.Check("implicit", new("stream", [1, 3, 4]) { Count = 4 }, received));

    [Theory]
    [InlineData(new long[] { 1, 3 }, new long[] { 1, 3 }, null)]
    [InlineData(new long[] { 1, 3, 2 }, new long[] { 1, 3, 2 }, null)]
    [InlineData(new long[] { 1 }, new long[] { 1 }, "lacks the acknowledged amounts 3;")]
    [InlineData(new long[] { 1, 3, 3 }, new long[] { 1, 3, 3 }, "has paid an amount twice")]
    [InlineData(new long[] { 1, 2, 3 }, new long[] { 1, 3 }, "the payee of chain has booked [1 3]")]
    [InlineData(new long[] { 1, 3 }, new long[] { 1, 1, 3 }, "the payee of chain has booked [1 1 3]")]
    public void Transfers_ArriveOnce_OrWithoutAnAcknowledgementNotAtAll(long[] payer, long[] payee, string? problem) =>
        AssertFinds(problem, Transfers.Check(new("chain", [1, 3]) { Count = 3 }, payer, payer, payee));

    [Theory]
    [InlineData("draft", 7, null)]
    [InlineData("draft", 8, "is not stored")]
    [InlineData("other", 7, "is not stored")]
    public void Drafts_AreStored(string key, long number, string? problem) =>
        AssertFinds(problem, Drafts.Check([new("draft", 7)], new() { [key] = [number] }));

    [Theory]
    [InlineData(new long[] { 1, 2 }, new long[] { 2, 1 }, null)]
    [InlineData(new long[] { 1 }, new long[] { -1 }, "early")]
    [InlineData(new long[] { 2 }, new long[] { 2 }, "is not stored")]
    [InlineData(new long[] { 1, 2 }, new long[] { 1 }, "skipped")]
    [InlineData(new long[] { 1 }, new long[] { 1, 2 }, "without its sender")]
    [InlineData(new long[] { 1 }, new long[] { 1, 1 }, "2 times")]
    public void Deadlines_TakeEffectOnce_AndNeverEarly(long[] scheduled, long[] rung, string? problem) =>
        AssertFinds(problem, Deadlines.Check([1], scheduled, rung));

    [Theory]
    [InlineData(new long[] { 1 }, null)]
    [InlineData(new long[] { 3, 1 }, null)]
    [InlineData(new long[] { 3 }, "1 was acknowledged for seat 5")]
    [InlineData(new long[] { 1, 2 }, "2 was refused for seat 5")]
    [InlineData(new long[] { 1, 3, 3 }, "has 3 more than once")]
    [InlineData(new long[] { 1, 4 }, "has 4, which was not sent")]
    public void Peaks_StoreEachAcknowledgedBooking_AndNoRefusedOne(long[] stored, string? problem) =>
        AssertFinds(problem, Peaks.Check([new(5, 1, true), new(5, 2, false), new(5, 3, null)], new() { ["5"] = stored }));

    private static void AssertFinds(string? problem, IEnumerable<string> found)
    {
        if (problem is null) Assert.Empty(found);
        else Assert.Contains(problem, Assert.Single(found), StringComparison.Ordinal);
    }
}

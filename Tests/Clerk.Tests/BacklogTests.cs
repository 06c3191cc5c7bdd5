using Quorleans.Clerk.Tests.World;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;
using Xunit;
using Call = Quorleans.Clerk.Tests.World.LimitedGroup.Call;

namespace Quorleans.Clerk.Tests;

/// <summary>Generated open loads on a group with a limited rate. All times are virtual.</summary>
public sealed class BacklogTests
{
    private const int TimeoutMs = 10_000;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Depth.Of(36))];

    [Theory, MemberData(nameof(Seeds))]
    public void Peak_KeepsTheRate_AndIsRefusedAtOnce_WithoutAnEffect(int seed)
    {
        Random random = new(seed);
        LimitedGroup group = NewGroup(random);
        double load = 2 + (3 * random.NextDouble());
        group.Offer(0.5, random.Next(5_000));
        group.Offer(load, 21_000);
        List<Call> proven = group.Offer(load, 11_000);
        List<Call> steady = group.Offer(load, 10_000);
        group.Offer(0.7, 5_000);
        List<Call> after = group.Offer(0.7, 5_000);
        group.Offer(0, TimeoutMs);

        Assert.InRange(steady.Count(static call => call.Succeeded), 0.9 * 10 * group.Capacity, 1.2 * 10 * group.Capacity);
        Assert.All(steady, static call => Assert.InRange(call.TookMs, 0, call.Succeeded ? TimeoutMs / 3 : 0));
        Assert.All(proven.Concat(steady).Where(static call => !call.Succeeded), static call =>
            Assert.Equal((ClerkError.Busy, OperationOutcome.DidNotHappen), (call.Error, call.Outcome)));
        Assert.DoesNotContain(group.Calls, call => call.Error == ClerkError.Busy && !call.IsRead && group.Received.Contains(call));
        Assert.All(after, static call => Assert.True(call.Succeeded && call.TookMs < 1_000));

        // Only the batches that are in flight when the overload is proven can miss their deadlines.
        long provenMs = group.Calls.Where(static call => !call.Succeeded).Min(static call => call.EndedMs);
        Assert.DoesNotContain(group.Calls, call => call.Error == ClerkError.DeadlineExceeded && call.EndedMs > provenMs + (TimeoutMs / 2));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void Burst_ThatFitsItsTimeout_Succeeds_AlsoAfterASlowStart_AndAfterAPeak(int seed)
    {
        Random random = new(seed);
        LimitedGroup group = NewGroup(random);
        if (seed % 2 == 0) group.Offer(3, 25_000);
        group.Offer(0, 12_000);
        int first = group.Calls.Count;
        for (int round = 0; round < 3; round++)
        {
            // A prediction from the first seconds would refuse most of this work.
            int slowMs = random.Next(1_500);
            group.Speed = random.NextDouble() / 5;
            group.Burst(group.Capacity * random.Next(4, 7));
            group.Offer(0.5, slowMs);
            group.Speed = 1;
            group.Offer(0.2, TimeoutMs - slowMs);
        }

        group.Offer(0, TimeoutMs);
        Assert.All(group.Calls[first..], static call => Assert.True(call.Succeeded, call.ErrorMessage));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void AnyLoad_IsRefused_OnlyAfterAnOperationHasMissedItsDeadline(int seed)
    {
        Random random = new(seed);
        int timeoutMs = random.Next(4, 12) * 1_000;
        LimitedGroup group = NewGroup(random, timeoutMs);
        for (int phase = 0; phase < 12; phase++)
        {
            (group.Speed, group.HasLeader) = (random.Next(4) == 0 ? random.NextDouble() : 1, random.Next(8) > 0);
            if (random.Next(6) == 0) group.Burst(random.Next(5 * group.Capacity));
            group.Offer(2.5 * random.NextDouble(), random.Next(4_000));
        }

        group.Offer(0, timeoutMs + 10);
        Assert.All(group.Calls, static call => Assert.True(call.IsDone));
        List<Call> failed = group.Calls.FindAll(static call => !call.Succeeded);
        long firstMissMs = failed.Where(call => call.TookMs >= timeoutMs).Min(static call => (long?)call.EndedMs) ?? long.MaxValue;
        Assert.DoesNotContain(failed, call => call.EndedMs < firstMissMs);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void Outage_OfAnyLength_RefusesNothing(int seed)
    {
        Random random = new(seed);
        LimitedGroup group = NewGroup(random);
        group.Offer(0.7, 8_000);
        group.HasLeader = false;
        group.Offer(0.7, random.Next(20_000));
        group.HasLeader = true;
        group.Offer(0.7, 30_000);
        Assert.DoesNotContain(group.Calls, static call => call.Error == ClerkError.Busy);
    }

    [Fact]
    public void OverloadedGroup_ThatLosesItsLeader_LetsOperationsWait()
    {
        LimitedGroup group = Overloaded();
        group.HasLeader = false;
        group.Offer(0, 2_000);
        Assert.All(group.Offer(3, 2_000), static call => Assert.False(call.IsDone));
    }

    [Fact]
    public void Burst_ThatIsTooLarge_EndsAsBusy_AndNamesTheCause()
    {
        LimitedGroup group = new(capacity: 400, valueBytes: 16 << 10);
        group.Burst(8_000);
        group.Offer(0, TimeoutMs + 10);
        Assert.InRange(group.Calls.Count(static call => call.Error == ClerkError.Busy), 3_900, 4_100);
        Assert.Contains("gets more operations than g1 answers", group.Calls[^1].ErrorMessage, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cart", true)]
    [InlineData("$grains/cart", true)]
    [InlineData("$cache/page", true)]
    [InlineData("$members/silo", false)]
    [InlineData("$streams/queue", false)]
    [InlineData("$archive/writer", false)]
    public void Overload_RefusesTheApplicationsWork_AndNoBackgroundWork(string key, bool isRefused)
    {
        byte[] bytes = CoreDriver.Bytes(key).ToArray();
        LimitedGroup writes = Overloaded(), reads = Overloaded(reads: true);
        Assert.Equal(isRefused, writes.Submit(_ => new(OperationKind.Put, bytes)).Error == ClerkError.Busy);
        Assert.Equal(isRefused, writes.Submit(_ => new(Txn.If().Then(Do.Put(key, "1"), Do.Put("b", "2")))).Error == ClerkError.Busy);
        Assert.Equal(isRefused, reads.Submit(_ => new(new ScanRequest { Prefix = bytes })).Error == ClerkError.Busy);
        Assert.False(writes.Submit(_ => new(OperationKind.Get, bytes)).IsDone);
    }

    [Fact]
    public void Overload_PassesRenewalsOfLeases_AndTheRestOfAWrite()
    {
        LimitedGroup group = Overloaded();
        Call renewal = group.Submit(static key => new(OperationKind.RenewLease, key, number: 1));
        Call rest = group.Submit(static key => new(OperationKind.Put, key) { ContinuesWrite = true });
        group.Offer(3, 3_000);
        Assert.True(renewal.Succeeded, renewal.ErrorMessage);
        Assert.True(rest.Succeeded, rest.ErrorMessage);
    }

    private static LimitedGroup Overloaded(bool reads = false)
    {
        LimitedGroup group = new(capacity: 2_000, valueBytes: 100) { Reads = reads };
        group.Offer(3, 30_000);
        group.Burst(1_000);
        Assert.Contains("g1 is overloaded", group.Calls[^1].ErrorMessage, StringComparison.Ordinal);
        return group;
    }

    // The limits by count and bytes are out of reach, and a full batch takes at most half a second.
    private static LimitedGroup NewGroup(Random random, int timeoutMs = TimeoutMs) => random.Next(3) switch
    {
        0 => new(random.Next(100, 300), valueBytes: 16 << 10, timeoutMs),
        1 => new(random.Next(1_000, 1_800), valueBytes: random.Next(1_000), timeoutMs),
        _ => new(random.Next(1_000, 1_800), valueBytes: 0, timeoutMs) { Reads = true },
    };
}

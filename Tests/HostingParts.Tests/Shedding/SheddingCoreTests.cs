using Quorleans.GrainInterfaces;
using Quorleans.Hosting.Shedding;

namespace Quorleans.HostingParts.Tests.Shedding;

/// <summary>The promises of load shedding, for generated processes and loads in virtual time.</summary>
public sealed class SheddingCoreTests
{
    public static TheoryData<int> Seeds { get; } = [.. Enumerable.Range(1, 24)];

    [Theory, MemberData(nameof(Seeds))]
    public void Peak_KeepsTheRateAndTheLatency_AndEndsWithoutATrace(int seed)
    {
        ModelProcess process = new(seed);
        Door door = DoorOf(seed);
        process.Run(seconds: 5, load: 0.5, door);
        List<ModelCall> peak = process.Run(seconds: 40, load: 2 + (3 * process.Random.NextDouble()), door);
        long endMs = process.NowMs;
        process.Run(seconds: 10, load: 0.5, door);
        List<ModelCall> later = process.Run(seconds: 10, load: 0.5, door);
        process.Drain();

        long[] latencies = [.. peak.Where(call => call.EndedMs <= endMs).Select(static call => call.LatencyMs).Order()];
        Assert.InRange(latencies.Length, 0.9 * 40 * process.Capacity, int.MaxValue);
        Assert.InRange(latencies[latencies.Length * 99 / 100], 0, 2000);
        Assert.Contains(peak, call => call.Verdict.Refusal == process.Resource);
        Assert.All(later, static call => Assert.InRange(call.LatencyMs, 0, 1000));
        AssertAllDecidedInTime(process);
    }

    // HybridCache runs its factory without the request's execution context.
    [Theory, MemberData(nameof(Seeds))]
    public void AdmittedRequests_SucceedInAPeak_AlsoIfTheirCallsMeetTheDoor(int seed)
    {
        ModelProcess process = new(seed) { CallsOfARequest = 1 + (seed % 4) };
        List<ModelCall> peak = process.Run(seconds: 40, load: 2, Door.Http);
        process.Drain();

        Assert.Contains(peak, static call => call.IsRefused);
        Assert.DoesNotContain(process.Calls, static call => call.Request is not null && call.IsRefused);
        Assert.InRange(peak.Count(static call => call.Request is not null), 0.9 * 40 * process.Capacity, int.MaxValue);
        AssertAllDecidedInTime(process);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void PeakOfClients_IsRefusedAfterTheGrace_AndTheRateReturns(int seed)
    {
        ModelProcess process = new(seed);
        List<ModelCall> first = process.Run(seconds: 4.9, load: 2, Door.Client);
        process.Run(seconds: 15, load: 2, Door.Client);
        List<ModelCall> last = process.Run(seconds: 20, load: 2, Door.Client);
        process.Drain();

        Assert.DoesNotContain(first, static call => call.IsRefused);
        Assert.InRange(last.Count(static call => call.LatencyMs <= 2000), 0.9 * 20 * process.Capacity, int.MaxValue);
        AssertAllDecidedInTime(process);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void LoadBelowTheCapacity_IsNeverRefused_AlsoInASlowStartAndAFailover(int seed)
    {
        ModelProcess process = new(seed) { Speed = 0.3 };
        Door door = DoorOf(seed);
        process.Run(seconds: 3, load: 0.7, door);
        process.Speed = 1;
        process.Run(seconds: 20, load: 0.7, door);
        process.Speed = 0;
        process.Run(seconds: 0.5 + (3.5 * process.Random.NextDouble()), load: 0.7, door);
        process.Speed = 1;
        process.Run(seconds: 20, load: 0.7, door);
        process.Drain();

        Assert.DoesNotContain(process.Calls, static call => call.IsRefused);
        AssertAllDecidedInTime(process);
    }

    // A hot grain and a slow service look the same from the door: calls that last, and use no measured resource meanwhile.
    [Theory, MemberData(nameof(Seeds))]
    public void SlowCalls_CauseNoRefusal_AndHardlyDelayOthers(int seed)
    {
        ModelProcess process = new(seed);
        double slowShare = process.Random.NextDouble();
        Door door = (Door)(seed / 3 % 3);
        process.Run(seconds: 60, load: 0.7, door, () => process.Random.NextDouble() < slowShare ? process.Random.Next(60_000) : 0);
        process.Drain();

        Assert.All(process.Calls, static call => Assert.InRange(call.LatencyMs - call.OutsideMs, 0, 500));
        AssertAllDecidedInTime(process);
    }

    // A CPU quota, or the garbage collector, makes a healthy process wait now and then.
    [Theory, MemberData(nameof(Seeds))]
    public void SlowCalls_CauseNoRefusal_AlsoWithShortWaitsForTheCpu(int seed)
    {
        ModelProcess process = new(seed) { PausedShare = 0.4 };
        double slowShare = 0.7 * process.Random.NextDouble();
        process.Run(seconds: 60, load: 0.7, DoorOf(seed), () => process.Random.NextDouble() < slowShare ? process.Random.Next(60_000) : 0);
        process.Drain();

        Assert.DoesNotContain(process.Calls, static call => call.IsRefused);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void BurstOfAJob_IsSlowedAndNotFailed_AndOthersPassIt(int seed)
    {
        ModelProcess process = new(seed) { Capacity = 600 + (seed * 97) };
        List<ModelCall> job = process.Burst(10_000, Door.Call);
        process.Run(seconds: 1, load: 0, Door.Call);
        List<ModelCall> others = process.Run(seconds: 30, load: 0.2, (Door)(seed / 3 % 3));
        process.Drain();

        Assert.DoesNotContain(job, static call => call.IsRefused);
        Assert.Equal(job.Select(static call => call.DecidedMs).Order(), job.Select(static call => call.DecidedMs));
        Assert.DoesNotContain(others, static call => call.LatencyMs > 2000);
        AssertAllDecidedInTime(process);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void JobWithManyWorkers_StarvesNoneOfThem(int seed)
    {
        ModelProcess process = new(seed) { Capacity = 200 + (seed * 10) };
        process.RunWorkers(seconds: 70, workers: process.Random.Next(process.Capacity, 5 * process.Capacity));
        process.Drain();

        Assert.DoesNotContain(process.Calls, static call => call.IsRefused);
        AssertAllDecidedInTime(process);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void RandomLoads_LeaveNoSlotAndNoWaiterBehind(int seed)
    {
        ModelProcess process = new(seed);
        Random random = process.Random;
        for (int phase = 0; phase < 12; phase++)
        {
            process.Speed = random.Next(4) / 2.0;
            process.IsHeapFull = random.Next(6) == 0;
            process.Burst(random.Next(3000), (Door)random.Next(2));
            process.Run(random.Next(1, 5), 3 * random.NextDouble(), (Door)random.Next(3), () => random.Next(10) == 0 ? 9000 : 0);
            Assert.InRange(process.Core.Limit, SlotLimit.Least, int.MaxValue);
        }

        (process.Speed, process.IsHeapFull) = (20, false);
        process.Drain();
        AssertAllDecidedInTime(process);
    }

    [Fact]
    public void FullQueue_RefusesItsOldestWaiter_ForLackOfMemory()
    {
        ModelProcess process = new(seed: 1);
        List<ModelCall> burst = process.Burst(SlotLimit.Initial + 8192 + 10, Door.Http);

        Assert.Equal(8192, process.Core.Waiting);
        Assert.Equal(burst.GetRange(SlotLimit.Initial, 10), burst.Where(static call => call.Verdict.Refusal == Shortage.Memory));
    }

    [Fact]
    public void FullHeap_RefusesWithoutTheLongWait_ButNotWhileCallsAreQuick()
    {
        ModelProcess process = new(seed: 1) { IsHeapFull = true };
        List<ModelCall> quick = process.Run(seconds: 10, load: 0.7, Door.Call, static () => 50);
        List<ModelCall> piling = process.Run(seconds: 5, load: 0.7, Door.Call, static () => 60_000);

        Assert.DoesNotContain(quick, static call => call.IsRefused);
        Assert.InRange(piling.Count(static call => call.Verdict.Refusal == Shortage.Memory), piling.Count / 2, piling.Count);
    }

    [Fact]
    public void CancelledWaiter_GetsNoSlot()
    {
        ModelProcess process = new(seed: 1);
        List<ModelCall> burst = process.Burst(SlotLimit.Initial + 2, Door.Call);
        Assert.False(SheddingCore.Cancel(burst[0]));
        Assert.True(SheddingCore.Cancel(burst[^2]));
        process.Drain();

        Assert.Equal([burst[^2]], burst.Where(static call => call.EndedMs is null));
        Assert.Equal(0, process.Core.Used);
    }

    private static Door DoorOf(int seed) => seed % 2 == 0 ? Door.Http : Door.Call;

    private static void AssertAllDecidedInTime(ModelProcess process)
    {
        Assert.DoesNotContain(process.Calls, static call => call.IsRefused == call.EndedMs.HasValue);
        Assert.DoesNotContain(process.Calls, static call => call.DecidedMs - call.ArrivedMs > call.TimeoutMs + (2 * SheddingCore.FreshMs));
        Assert.Equal((0, 0, false), (process.Core.Used, process.Core.Waiting, process.Core.NeedsSamples));
    }
}

using Quorleans.MapReduce.Jobs;

namespace Quorleans.Jobs.Tests;

/// <summary>Tests the record of a job's attempts. The simulation's invariants also compare it with each journal.</summary>
public sealed class TimelineTests
{
    [Fact]
    public void Attempts_HaveTheirNodesTimesAndEnds_AlsoInTheStoreAfterTheJob()
    {
        CoreDriver driver = new CoreDriver().Submit(CoreDriver.Spec()).Plan("n1", 3, 1);
        driver.NowMs += 100;
        IReadOnlyList<TaskOrder> maps = driver.Report("n1", slots: 3).Start;
        driver.NowMs += 400;
        driver.Report("n1", slots: 0, running: [maps[2].Key], ended: [CoreDriver.Mapped(maps[0]), CoreDriver.Failed(maps[1])]);
        Assert.Equal(["map-0 n1 100+400 Done", "map-1 n1 100+400 Failed boom", "map-2 n1 100+400 Running"], Maps(driver));

        driver.NowMs += 6000;
        driver.Tick();
        driver.Report("n2", slots: 1);
        driver.NowMs += 50;
        driver.Core.Cancel("job", driver.NowMs);
        driver.CarryOut();
        string[] expected =
            ["map-0 n1 100+400 OutputLost", "map-1 n1 100+400 Failed boom", "map-2 n1 100+6400 Lost", "map-0 n2 6500+50 Stopped"];
        Assert.Equal(expected, Maps(driver));

        CoreDriver next = new();
        next.Core.Start([JobCodec.Decode<JobIndexEntry>(driver.Effects.OfType<AppendEffect>().Last().Index)], next.NowMs);
        Assert.Equal(expected, Maps(next));
    }

    [Fact]
    public void LargeJob_KeepsItsFailedAndSlowestAttempts_AndCountsTheOthers()
    {
        const int count = 3 * AttemptHistory.MaxAttempts;
        CoreDriver driver = new CoreDriver().Submit(CoreDriver.Spec()).Plan("n1", count, 1);
        IReadOnlyList<TaskOrder> maps = driver.Report("n1", slots: count).Start;
        IEnumerable<TaskOutcome> done = maps.Skip(1).Select(static map => CoreDriver.Mapped(map, ms: count - map.Task.Index));
        driver.Report("n1", slots: 0, ended: [CoreDriver.Failed(maps[0]), .. done]);

        JobTimeline timeline = Read(driver);
        Assert.Equal(
            maps.Take(AttemptHistory.MaxAttempts).Select(static map => map.Task.ToString()).Order(StringComparer.Ordinal),
            timeline.Attempts.Select(static span => span.Task).Order(StringComparer.Ordinal));
        Assert.Equal(driver.View().Attempts, timeline.Attempts.Count + timeline.Omitted);
        Assert.InRange(driver.Core.FindTimeline("job", driver.NowMs)!.Length, 1, 20_000);
    }

    [Fact]
    public void StoredBytes_StayReadable()
    {
        const string stored = "AaIAAAAboQAAjNMlNPFEJogAOBf58SqEBhT5mbTWYRHpq5MDh+OtLcrKWkA5tuVRbmNXcTeKklakm234+tJufvP3iv"
            + "v8CvMVH3BM50xa2dHMLzGK4wHkWZsvZe7n2+1sCaNW/fb4+5Ry/h4gxf/FpKnWC5bn8+594Hk//377HaU4";
        JobTimeline timeline = JobCodec.Decode<JobTimeline>(Convert.FromBase64String(stored));
        Assert.Equal([new("map-3", "g1a2", TaskKind.Map, "n2", 5, 7, AttemptState.Failed, IsBackup: true, "boom")], timeline.Attempts);
        Assert.Equal(4, timeline.Omitted);
    }

    private static JobTimeline Read(CoreDriver driver) => JobCodec.Decode<JobTimeline>(driver.Core.FindTimeline("job", driver.NowMs));

    private static IEnumerable<string> Maps(CoreDriver driver) => Read(driver).Attempts
        .Where(static span => span.Kind == TaskKind.Map)
        .Select(static span => $"{span.Task} {span.Node} {span.StartMs}+{span.Milliseconds} {span.State} {span.Error}".TrimEnd());
}

using Quorleans.MapReduce.Jobs;

namespace Quorleans.Jobs.Tests;

/// <summary>Tests the assignment of tasks while the trackers run two releases.</summary>
public sealed class UpgradeTests
{
    private readonly CoreDriver _driver = new() { Upgraded = { "new" } };

    public UpgradeTests() => _driver.Report("new");

    [Theory]
    [InlineData("wordcount", 2)]
    [InlineData("program:", 2)]
    [InlineData("/jobs/Sales.DLL:Revenue", 0)]
    public void OlderTracker_GetsNeitherPlansNorTasksOfAnAssembly(string application, int tasks)
    {
        _driver.Submit(CoreDriver.Spec() with { Application = application });
        Assert.Empty(_driver.Report("old").Start);
        TaskOrder plan = Assert.Single(_driver.Report("new").Start);
        Assert.True(plan.Plan!.AvoidsOlderTrackers);
        _driver.Report("new", ended: [CoreDriver.Planned(plan, maps: 4, reducers: 1)]);
        Assert.Equal(tasks, _driver.Report("old").Start.Count);
        Assert.Equal(2, _driver.Report("new").Start.Count);
    }

    [Fact]
    public void FailedTask_RunsAgainOnTheOnlyUpgradedTracker()
    {
        _driver.Submit(CoreDriver.Spec());
        _driver.Report("new", ended: [CoreDriver.Failed(Assert.Single(_driver.Report("new").Start))]);
        Assert.Empty(_driver.Report("old").Start);
        Assert.Single(_driver.Report("new").Start);
    }

    [Fact]
    public void OlderTracker_TakesOver_WhenTheUpgradedOneStops()
    {
        _driver.Submit(CoreDriver.Spec());
        _driver.Report("new", slots: 0);
        Assert.Single(_driver.Report("old").Start);
    }
}

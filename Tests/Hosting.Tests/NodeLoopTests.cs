using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The background loops of an application's silo.</summary>
[Slow]
public sealed class NodeLoopTests
{
    [Fact]
    public async Task Application_ComparesItsReplicas_ReportsAStalledLoop_AndEndsAllLoopsAtItsStop()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(static _ => { });
        IServiceProvider silo = silos.ServicesOf(0);
        BackgroundLoops loops = silo.GetRequiredService<BackgroundLoops>();
        Grains.Raft.NodeService node = silo.GetRequiredService<NodeHost>().RequireService();
        node.Findings = ["An earlier comparison has found a difference."];
        await HasAlarmAsync("replicas-differ", "An earlier comparison");
        await HasLevelAsync("replicas-differ", 2);
        loops.All.Single(static loop => loop.Name == ReplicaCheck.Name).Wake();
        await Eventually.Holds("the next comparison ends the alarm", () => node.Findings.Count == 0);

        FakeTimeProvider time = new();
        TaskCompletionSource failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        BackgroundLoop broken = new("the test", static _ => throw new InvalidOperationException("It is broken."), time, NullLogger.Instance)
        {
            LogError = _ => failed.TrySetResult(),
        };
        _ = broken.RunAsync(loops, TestContext.Current.CancellationToken);
        await failed.Task;
        time.Advance(BackgroundLoop.StallTime);
        await HasAlarmAsync("loop-stalled", "On node n1, the test has not succeeded for 5 minutes: It is broken.");
        await broken.StopAsync();

        await silo.GetRequiredService<Microsoft.Extensions.Hosting.IHost>().StopAsync(TestContext.Current.CancellationToken);
        Assert.Empty(loops.All.Select(static loop => loop.Name));

        Task HasAlarmAsync(string kind, string text) => Eventually.Holds($"there is the alarm {kind}", async () =>
            (await ApplicationObserver.AssessAsync(silo)).Alarms
            .Any(alarm => alarm.Kind == kind && alarm.Text.Contains(text, StringComparison.Ordinal)));

        Task HasLevelAsync(string kind, int level) => Eventually.Holds($"the gauge of {kind} is {level}", () =>
        {
            loops.All.Single(static loop => loop.Name == "the survey for events").Wake();
            return ReadLevels(kind).Contains(level);
        });
    }

    // The gauge also has the nodes of other tests in this process.
    private static List<int> ReadLevels(string kind)
    {
        List<int> levels = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument.Name == "quorleans.alarm.level") self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>((_, level, tags, _) =>
        {
            if (tags[1].Value as string == kind) levels.Add(level);
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return levels;
    }
}

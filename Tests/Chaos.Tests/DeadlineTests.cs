using System.Security.Cryptography;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Chaos.Tests;

/// <summary>Timed events become due while three processes of an application restart. Orleans skips reminders at such times.</summary>
public sealed class DeadlineTests : IAsyncDisposable
{
    private const string Variable = "QUORLEANS_DEADLINES";
    private const int Phases = 3, OfAWrite = 50;

    // The time for scheduling the deadlines of a phase, and the time over which they are spread.
    private static readonly TimeSpan Lead = TimeSpan.FromSeconds(8), Window = TimeSpan.FromSeconds(15);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("quorleans-deadlines-");
    private readonly Log _log = new();
    private readonly ClusterProcesses _cluster;
    private readonly Api _api;

    public DeadlineTests()
    {
        NodePlace[] places = [.. NodePlace.OnLoopback(3).Select(place => place with { Data = Path.Combine(_folder.FullName, place.Name) })];
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        _cluster = new(_folder.FullName, places)
        {
            Command = place => ApplicationCommand.Of(place, places, plants: false),
            Environment = _ => new Dictionary<string, string> { ["Orleans__Quorleans__Secret"] = secret },
        };
        _api = new([.. _cluster.Nodes.Select(_cluster.Http)], TimeSpan.FromMinutes(8), _log);
    }

    [Fact]
    public async Task EachDeadline_TakesEffectOnce_InARollout_AKill_AndAStopOfAll()
    {
        Assert.SkipUnless(int.TryParse(Environment.GetEnvironmentVariable(Variable), out int count), $"Set {Variable}, such as to 10000.");
        Deadlines deadlines = new(_api, _log);
        await _cluster.StartAsync([.. _cluster.Nodes]);

        await ScheduleAsync(deadlines, count / Phases);
        foreach (string node in _cluster.Nodes)
        {
            Assert.True(await _api.WaitAsync(_api.IsWholeAsync));
            await _cluster.StopAsync(node);
            await _cluster.StartAsync(node);
        }

        await ScheduleAsync(deadlines, count / Phases);
        await _cluster.KillAsync("n1");
        await Task.Delay(Window / 2, TestContext.Current.CancellationToken);
        await _cluster.StartAsync("n1");

        await ScheduleAsync(deadlines, count - deadlines.Acknowledged);
        await Task.WhenAll(_cluster.Nodes.Select(_cluster.StopAsync));
        await Task.Delay(Window / 2, TestContext.Current.CancellationToken);
        await _cluster.StartAsync([.. _cluster.Nodes]);

        await deadlines.CheckAsync();
        Assert.Empty(_log.Violations);
        Assert.Equal(count, deadlines.Acknowledged);
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _api.Dispose();
        _log.Dispose();
        _folder.Delete(recursive: true);
    }

    // Returns when the first of them is due.
    private async Task ScheduleAsync(Deadlines deadlines, int count)
    {
        Assert.True(await _api.WaitAsync(_api.IsWholeAsync));
        DateTimeOffset first = DateTimeOffset.UtcNow + Lead;
        Task lead = Task.Delay(Lead);
        IEnumerable<DateTimeOffset> times = Enumerable.Range(0, count).Select(_ => first + (Window * Random.Shared.NextDouble()));
        await Parallel.ForEachAsync(
            times.Chunk(OfAWrite), async (some, _) => Assert.True(await _api.WaitAsync(() => deadlines.ScheduleAsync(some))));
        await lead;
    }
}

using System.Collections.Concurrent;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Processes of an application, under load, that know one address and the secret. No command is ever given.</summary>
public sealed class AutopilotProcessTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const int PortsOfOne = 4, Hosts = 4;
    private static readonly TimeSpan LoadPause = TimeSpan.FromMilliseconds(50);
    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly int _firstPort = Ports.FindRun(Hosts * PortsOfOne);
    private readonly string _secret = ClusterSecret.Create();
    private readonly ConcurrentDictionary<int, GuestProcess> _running = new();
    private readonly ConcurrentQueue<string> _counted = new(), _appended = new();
    private readonly List<GuestProcess> _all = [];
    private readonly CancellationTokenSource _ending = new();

    [Fact, Slow]
    public async Task Application_GrowsFromOneProcess_SurvivesItsLoss_TakesItBack_AndReplacesADeadHost_WithoutLosingAnIncrement()
    {
        await StartAsync(0);
        Task load = Task.WhenAll(
            LoadAsync(_counted, static (guest, mark) => guest.TryCountAsync("visits", mark)),
            LoadAsync(_appended, static (guest, mark) => guest.TryMarkAsync("visits", mark)));
        await FlowsAsync();
        await StartAsync(1);
        await StartAsync(2);
        await HasVotersAsync("n1", "n2", "n3");
        await KillAsync(0);
        Directory.Delete(FolderOf(0), recursive: true);
        await FlowsAsync();

        await StartAsync(0, "Orleans:Quorleans:MayCreateStore=false");
        await HasVotersAsync("n1", "n2", "n3");

        await StartAsync(3);
        await KillAsync(1);
        await HasVotersAsync("n1", "n3", "n4");
        await FlowsAsync();

        await _ending.CancelAsync();
        await load;
        await HoldsEachOnceAsync("/counters/visits", _counted);
        await HoldsEachOnceAsync("/marks/visits", _appended);
    }

    [Fact, Slow]
    public async Task Copy_FromBeforeTheGrowth_ServesAloneUntilAPeerReachesIt_AndIsRebuilt()
    {
        await StartAsync(0);
        await KillAsync(0);
        Dictionary<string, byte[]> copy =
            Directory.GetFiles(FolderOf(0), "*", SearchOption.AllDirectories).ToDictionary(static path => path, File.ReadAllBytes);
        await StartAsync(0);
        await StartAsync(1);
        await StartAsync(2);
        await HasVotersAsync("n1", "n2", "n3");
        await Eventually.Holds("three nodes write", () => _running[2].TryMarkAsync("list", "kept"));

        await KillAsync(0);
        foreach (string path in Directory.GetFiles(FolderOf(0), "*", SearchOption.AllDirectories)) File.Delete(path);
        foreach ((string path, byte[] bytes) in copy) await File.WriteAllBytesAsync(path, bytes, _ending.Token);
        await SignalOthersAsync("STOP");
        await StartAsync(0);
        await Eventually.Holds("the copy writes", () => _running[0].TryMarkAsync("list", "alone"));
        await SignalOthersAsync("CONT");

        string ledger = copy.Keys.Single(static path => Path.GetFileName(path) == "replicas.json");
        await Eventually.Holds("its three replicas are marked", () => File.ReadAllText(ledger).AsSpan().Count("outdatedIn") == 3);
        await KillAsync(0);
        await StartAsync(0);
        await HasVotersAsync("n1", "n2", "n3");
        Assert.Equal(["kept"], (await _running[0].ReadMarksAsync("list")).Distinct());

        Task SignalOthersAsync(string name) => Task.WhenAll(_running[1].Process.SignalAsync(name), _running[2].Process.SignalAsync(name));
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        foreach (GuestProcess guest in _all)
        {
            output.WriteLine(guest.Process.ToString());
            await guest.DisposeAsync();
        }

        _ending.Dispose();
        _data.Dispose();
    }

    private string FolderOf(int host) => Path.Combine(_data.Path, $"host{host}");

    private async Task StartAsync(int host, params string[] further)
    {
        int port = _firstPort + (host * PortsOfOne);
        string[] settings =
        [
            $"Orleans:Quorleans:Secret={_secret}", $"Orleans:Quorleans:Port={port + 3}",
            "Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:20",
            "Logging:LogLevel:Quorleans.Hosting.AutopilotService=Information",
            .. host == 0 ? [] : (string[])[$"Orleans:Quorleans:Join=127.0.0.1:{_firstPort + 3}"],
            .. further,
        ];
        GuestProcess guest = await GuestProcess.BeginAsync(Directory.CreateDirectory(FolderOf(host)).FullName, port, settings);
        _all.Add(guest);
        await guest.WaitReadyAsync();
        _running[host] = guest;
    }

    private async Task KillAsync(int host)
    {
        _running.TryRemove(host, out GuestProcess? guest);
        await guest!.Process.KillAsync();
    }

    // Each increment has a mark of its own, so that a lost one and a doubled one cannot cancel out.
    private async Task LoadAsync(ConcurrentQueue<string> acknowledged, Func<GuestProcess, string, Task<bool>> increment)
    {
        using PeriodicTimer pace = new(LoadPause);
        for (int i = 0; !_ending.IsCancellationRequested && await pace.WaitForNextTickAsync(); i++)
        {
            GuestProcess[] guests = [.. _running.Values];
            if (await increment(guests[i % guests.Length], $"m{i}")) acknowledged.Enqueue($"m{i}");
        }
    }

    private async Task FlowsAsync()
    {
        (int counted, int appended) = (_counted.Count + 5, _appended.Count + 5);
        TimeSpan took = await Eventually.Holds("increments succeed", () => _counted.Count >= counted && _appended.Count >= appended);
        output.WriteLine($"increments succeed after {took.TotalSeconds:F1} s");
    }

    private async Task HasVotersAsync(params string[] nodes)
    {
        string voters = string.Join(',', nodes);
        TimeSpan took = await Eventually.Holds($"all groups have exactly the live voters {voters}", async () =>
        {
            string?[] answers = await Task.WhenAll(nodes.Select(node => _running[2].TryGetAsync($"/groups/{node}")));
            string[] words = string.Join(' ', answers).Split(' ', StringSplitOptions.RemoveEmptyEntries);
            bool isComplete = !answers.Contains(null) && words.Select(static word => word.Split('=')[0]).Union(["members", "ctl", "g1"])
                .All(group => words.Contains($"{group}={voters}"));
            return isComplete ? true : throw Eventually.NotYet(string.Join("; ", answers));
        });
        output.WriteLine($"{voters} after {took.TotalSeconds:F1} s");
    }

    private async Task HoldsEachOnceAsync(string page, ConcurrentQueue<string> acknowledged)
    {
        string? text = null;
        await Eventually.Holds($"{page} answers", async () => (text = await _running[3].TryGetAsync(page)) is not null);
        string[] marks = text!.Trim('"').Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Assert.Empty(acknowledged.Except(marks));
        Assert.Equal(marks.Distinct(), marks);
        output.WriteLine($"{page}: {acknowledged.Count} acknowledged, {marks.Length} stored");
    }
}

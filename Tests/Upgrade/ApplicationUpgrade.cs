using System.Security.Cryptography;
using Quorleans.Chaos;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Upgrade;

/// <summary>Upgrades an application under the workloads of the chaos test, and then runs their checks.</summary>
internal sealed class ApplicationUpgrade : IAsyncDisposable
{
    private const int Clients = 4, WritesOfAStep = 100;
    private static readonly TimeSpan Recovery = TimeSpan.FromMinutes(2), Period = TimeSpan.FromMilliseconds(100);
    private readonly Log _log = new();
    private readonly CancellationTokenSource _end = new();
    private readonly HashSet<string> _upgraded = [];
    private readonly List<Workload> _workloads = [];
    private readonly List<Task> _clients = [];
    private readonly ClusterProcesses _cluster;
    private readonly Api _all, _first;

    /// <summary>Prepares the processes.</summary>
    /// <param name="earlier">The application with the earlier version of Quorleans.</param>
    /// <param name="folder">Holds the nodes' data.</param>
    /// <param name="places">Three nodes, or six.</param>
    public ApplicationUpgrade(string earlier, string folder, NodePlace[] places)
    {
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        _cluster = new(folder, places)
        {
            Environment = _ => new Dictionary<string, string> { ["Orleans__Quorleans__Secret"] = secret, ["BesideData"] = "true" },
            Command = place =>
            [
                _upgraded.Contains(place.Name) ? Programs.ChaosApplication : earlier,
                .. ApplicationCommand.Of(place with { Data = Path.Combine(folder, place.Name) }, places, plants: false)[1..],
            ],
        };
        (_all, _first) = (new([.. _cluster.Nodes.Select(_cluster.Http)], Recovery, _log), new([_cluster.Http("n1")], Recovery, _log));
    }

    /// <summary>Whether the earlier version opens the newest data, so that all silos can return to it in the end.</summary>
    public bool GoesBack { get; init; }

    // Six processes with the load of three leave a starting one no CPU time.
    private int Slowness => _cluster.Nodes.Count > 3 ? 5 : 1;

    /// <summary>Runs all steps.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        await _cluster.StartAsync([.. _cluster.Nodes]);
        Start(new States(_all, _log));
        Start(new Events(_all, Clients, _log));
        await WorkAsync("all silos run the earlier version", stop);
        await (_cluster.Nodes.Count > 3 ? UpgradeGroupsAsync(stop) : UpgradeThreeAsync(stop));
        foreach (string node in GoesBack ? _cluster.Nodes : []) await ReplaceAsync($"-{node}", kills: false, stop);

        await _end.CancelAsync();
        await Task.WhenAll(_clients);
        await Task.WhenAll(_workloads.Select(static workload => workload.CheckAsync()));
        if (_log.Violations.Count > 0) throw new InvalidOperationException(string.Join('\n', _log.Violations));
        _log.Say($"no violations; {_log.Counts(static _ => true)}");
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _cluster.DisposeAsync();
        await Task.WhenAll(_clients);
        _all.Dispose();
        _first.Dispose();
        _end.Dispose();
        _log.Dispose();
    }

    private async Task UpgradeThreeAsync(CancellationToken stop)
    {
        await ReplaceAsync("+n1", kills: false, stop);
        Start(new Transfers(_first, Clients, _log));
        await ReplaceAsync("+n2", kills: false, stop);

        // An upgraded silo leads after this step. The other one forwards to it, and n3 appends by itself.
        await ReplaceAsync("-n3", kills: true, stop);
        await RequireAsync("a silo appends for another", async () => await _first.AskAsync<long>("/receipts") > 0, stop);
        await ReplaceAsync("-n2", kills: true, stop);
        await ReplaceAsync("+n3", kills: false, stop);
        await ReplaceAsync("+n2", kills: false, stop);
        Start(new Deadlines(_all, _log));
        await WorkAsync("all silos can deliver timed events", stop);
    }

    // At each step, deadlines of the last half minute wait, and both versions relay events between groups.
    private async Task UpgradeGroupsAsync(CancellationToken stop)
    {
        Start(new Transfers(_all, Clients, _log));
        Start(new Deadlines(_all, _log));
        string lastGroup = $"leads g{99 + _cluster.Nodes.Count} ";
        await RequireAsync("each node has a group", () =>
            Task.FromResult(_cluster.Nodes.Any(node => _cluster[node].Output.Contains(lastGroup, StringComparison.Ordinal))), stop);
        await WorkAsync("the earlier version has made a group for each node", stop);
        foreach (string step in (string[])["+n6", "+n5", "-n6", "+n1", "+n2", "+n3", "+n4", "+n6"])
            await ReplaceAsync(step, kills: step is "-n6" or "+n2", stop);
    }

    private void Start(Workload workload)
    {
        _workloads.Add(workload);
        _clients.AddRange(Enumerable.Range(0, Clients).Select(async client =>
        {
            using PeriodicTimer pace = new(Period * Slowness);
            while (!_end.IsCancellationRequested && await pace.WaitForNextTickAsync()) await workload.StepAsync(client);
        }));
    }

    private async Task ReplaceAsync(string step, bool kills, CancellationToken stop)
    {
        (string node, bool upgrades) = (step[1..], step[0] == '+');
        await RequireAsync($"{node} may stop", _all.IsWholeAsync, stop);
        await (kills ? _cluster.KillAsync(node) : _cluster.StopAsync(node));
        _ = upgrades ? _upgraded.Add(node) : _upgraded.Remove(node);
        await _cluster.StartAsync(node);
        await WorkAsync($"{node} was {(kills ? "killed" : "stopped")}, and runs {(upgrades ? "this" : "the earlier")} version", stop);
    }

    private async Task WorkAsync(string situation, CancellationToken stop)
    {
        int writes = WritesOfAStep / Slowness;
        int[] before = [.. _workloads.Select(static workload => workload.Acknowledged)];
        await RequireAsync($"writes go on after {situation}", () =>
            Task.FromResult(_workloads.Zip(before).All(pair => pair.First.Acknowledged >= pair.Second + writes)), stop);
        _log.Say($"{situation}; acknowledged: {string.Join(", ", _workloads.Select(static one => $"{one.Name} {one.Acknowledged}"))}");
    }

    private async Task RequireAsync(string what, Func<Task<bool>> condition, CancellationToken stop)
    {
        if (!await _all.WaitAsync(condition).WaitAsync(stop)) throw new TimeoutException($"Not within {Recovery}: {what}.");
    }
}

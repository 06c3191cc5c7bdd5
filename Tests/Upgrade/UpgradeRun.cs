using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Upgrade;

/// <summary>The steps of the upgrade. Each one fails with an exception that says what was expected.</summary>
internal sealed class UpgradeRun
{
    private static readonly string[] Groups = [GroupNames.Controller, GroupNames.Members, "g1"];
    private static readonly TimeSpan RaiseTimeout = TimeSpan.FromMinutes(2), NodeTimeout = TimeSpan.FromMinutes(1), Look = TimeSpan.FromMilliseconds(500);
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly EarlierProgram _earlier;
    private readonly ClusterProcesses _cluster;

    private UpgradeRun(EarlierProgram earlier, ClusterProcesses cluster) => (_earlier, _cluster) = (earlier, cluster);

    /// <summary>Runs all steps.</summary>
    /// <param name="commit">The commit of the earlier program.</param>
    /// <param name="programs">A folder for it, or null.</param>
    /// <param name="isApplication">Whether the nodes are an application's silos, and not servers.</param>
    /// <param name="nodes">The number of processes.</param>
    /// <param name="stop">Ends the run.</param>
    public static async Task RunAsync(string commit, string? programs, bool isApplication, int nodes, CancellationToken stop)
    {
        string folder = Directory.CreateTempSubdirectory("quorleans-upgrade-").FullName;
        NodePlace[] places =
            [.. NodePlace.OnLoopback(nodes).Select(place => place with { Log = Path.Combine(folder, $"{place.Name}.log") })];
        bool isDone = false;
        try
        {
            programs = Path.GetFullPath(programs ?? Path.Combine(folder, "programs"));
            if (isApplication)
            {
                string earlier = await EarlierProgram.BuildApplicationAsync(commit, programs);
                await using ApplicationUpgrade upgrade = new(earlier, folder, places) { GoesBack = EarlierProgram.HasPlacement(programs) };
                await upgrade.RunAsync(stop);
            }
            else
            {
                EarlierProgram earlier = await EarlierProgram.BuildAsync(commit, programs);
                await using ClusterProcesses cluster = new(folder, places) { Timeout = NodeTimeout };
                await new UpgradeRun(earlier, cluster).RunAsync(stop);
            }

            isDone = true;
        }
        finally
        {
            if (isDone) Directory.Delete(folder, recursive: true);
            else Console.WriteLine($"data and logs of the nodes are kept: {folder}");
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        _cluster.Silo = _earlier.Silo;
        await _cluster.StartAsync([.. _cluster.Nodes]);
        await _earlier.ConsoleAsync(_cluster, "put", "first", "1");
        using IHost client = await ConnectAsync();
        // Programs without cluster versions report 0.
        int version = Math.Max(ClusterFormats.First, (await WaitRunningAsync(client, stop)).Max(static status => status.SpokenVersion));
        Say($"the earlier program runs on all nodes; it supports cluster version {version}, and this program {ClusterFormats.Newest}");
        using Load load = new(client.Services.GetRequiredService<IClerk>());
        load.Start();

        // Forward and back, so that each program leads and follows the other, and takes over its disk.
        foreach (string step in (string[])["+n1", "+n2", "-n1", "-n2", "+n3", "+n2"])
        {
            stop.ThrowIfCancellationRequested();
            await ReplaceAsync(step);
            await RequireVersionAsync(client, version, stop);
        }

        await _earlier.ConsoleAsync(_cluster, "rebalance");
        await ReplaceAsync("+n1");
        await WaitVersionAsync(client, stop);

        Require(await _earlier.ConsoleAsync(_cluster, "get", "first"), "1");
        await _earlier.ConsoleAsync(_cluster, "rebalance");
        if (version < ClusterFormats.Newest)
        {
            await RequireRefusalAsync(load, stop);
        }
        else
        {
            // Without a higher version, a node can go back also after the upgrade.
            await ReplaceAsync("-n3");
            await WaitRunningAsync(client, stop);
            await ReplaceAsync("+n3");
        }

        Say(await load.StopAndCheckAsync());
        await client.StopAsync(CancellationToken.None);
        foreach (string node in _cluster.Nodes)
        {
            TimeSpan took = await _cluster.StopAsync(node);
            Say(string.Create(CultureInfo.InvariantCulture, $"{node} stopped within {took.TotalSeconds:F1} s"));
        }
    }

    /// <summary>
    /// Starts n3 with the earlier program, which does not support the cluster's version. It must refuse the newer data, and the other nodes must go on. Programs before the first cluster
    /// versions cannot name the reason.
    /// </summary>
    private async Task RequireRefusalAsync(Load load, CancellationToken stop)
    {
        await _cluster.StopAsync("n3");
        _cluster.Silo = _earlier.Silo;
        await _cluster.BeginAsync("n3");
        int before = load.Acknowledged;
        await UntilAsync("n3 refuses the newer data", async () =>
        {
            (_, string text) = await _cluster.AskReadyAsync("n3", stop);
            return text.Contains("pgrade", StringComparison.Ordinal) || text.Contains("cannot be applied", StringComparison.Ordinal) ? null : $"It reports: {text}";
        }, stop);
        await UntilAsync("writes go on", () => Task.FromResult(load.Acknowledged > before + 100 ? null : $"{load.Acknowledged - before} were acknowledged."), stop);
        await _cluster.KillAsync("n3");
        _cluster.Silo = Programs.Silo;
        await _cluster.StartAsync("n3");
        Say("n3 refused the earlier program, and is back with this one");
    }

    private async Task ReplaceAsync(string step)
    {
        string node = step[1..];
        TimeSpan stopped = await _cluster.StopAsync(node);
        _cluster.Silo = step[0] == '+' ? Programs.Silo : _earlier.Silo;
        long start = Stopwatch.GetTimestamp();
        await _cluster.StartAsync(node);
        Say(string.Create(CultureInfo.InvariantCulture,
            $"{node} runs {(step[0] == '+' ? "this" : "the earlier")} program: stopped in {stopped.TotalSeconds:F1} s, ready in {Stopwatch.GetElapsedTime(start).TotalSeconds:F1} s"));
    }

    private async Task RequireVersionAsync(IHost client, int version, CancellationToken stop)
    {
        ReplicaStatus[] all = await WaitRunningAsync(client, stop);
        if (all.FirstOrDefault(status => status.ClusterVersion > version) is { } early) throw new InvalidOperationException($"Not all nodes support version {early.ClusterVersion} yet. {Describe(early)}");
    }

    private async Task<ReplicaStatus[]> WaitRunningAsync(IHost client, CancellationToken stop)
    {
        ReplicaStatus[] all = [];
        // The other silos learn of a new one a moment after it is ready.
        await UntilAsync("all replicas run", async () => (all = await StatusAsync(client)).FirstOrDefault(static status => status.State != "Running") is { } other ? Describe(other) : null, stop);
        return all;
    }

    private async Task WaitVersionAsync(IHost client, CancellationToken stop)
    {
        string what = $"all groups are at cluster version {ClusterFormats.Newest}";
        await UntilAsync(what, async () => (await StatusAsync(client)).FirstOrDefault(static status => status.ClusterVersion != ClusterFormats.Newest) is { } other ? Describe(other) : null, stop);
        Say(what);
    }

    private static string Describe(ReplicaStatus status) => $"{status.Group}/{status.Node} is {status.State} at cluster version {status.ClusterVersion}. {status.Detail}";

    private async Task<ReplicaStatus[]> StatusAsync(IHost client)
    {
        IGrainFactory grains = client.Services.GetRequiredService<IGrainFactory>();
        return await Task.WhenAll(Groups.SelectMany(group => _cluster.Nodes.Select(node => grains.GetGrain<IRaftReplicaGrain>($"{group}/{node}").GetState())));
    }

    /// <summary>Looks again until there is no problem. An exception is one, too: a silo that has just started or stopped cannot be called for a moment.</summary>
    private static async Task UntilAsync(string what, Func<Task<string?>> look, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        using PeriodicTimer pause = new(Look);
        while (await TryAsync(look) is { } problem)
        {
            if (Stopwatch.GetElapsedTime(start) > RaiseTimeout) throw new TimeoutException($"Not within {RaiseTimeout.TotalMinutes} minutes: {what}. {problem}");
            await pause.WaitForNextTickAsync(stop);
        }
    }

    private static async Task<string?> TryAsync(Func<Task<string?>> look)
    {
        try
        {
            return await look();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e.Message;
        }
    }

    private async Task<IHost> ConnectAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.UseOrleansClient(client => client.UseQuorleansClustering(ClusterConfigurationFile.Read(_cluster.Config)));
        builder.Services.AddQuorleansClerk();
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static void Require(string output, string expected)
    {
        if (output.Trim() != expected) throw new InvalidOperationException($"The earlier console read '{output.Trim()}', not '{expected}'.");
    }

    private void Say(string what) => Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{Stopwatch.GetElapsedTime(_start).TotalSeconds,5:F0} s  {what}"));
}

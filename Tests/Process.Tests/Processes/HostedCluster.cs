using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Quorleans.Hosting;
using Quorleans.Silo;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>
/// Runs the nodes of a cluster in the tests' process, with all ports and pages of the silo program. The nodes share compiled code, so a start takes much less processor time than a separate process.
/// Use <see cref="ClusterProcesses"/> for tests of signals, exit statuses and failing disks.
/// </summary>
internal sealed class HostedCluster : ClusterPlaces, IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private readonly ConcurrentDictionary<string, Node> _running = new(StringComparer.Ordinal);

    /// <summary>A cluster on the loopback, on free ports.</summary>
    /// <param name="folder">Holds the configuration and the nodes' data.</param>
    /// <param name="nodes">How many nodes.</param>
    public HostedCluster(string folder, int nodes = 3)
        : this(folder, NodePlace.OnLoopback(nodes))
    {
    }

    /// <summary>A cluster.</summary>
    /// <param name="folder">Holds the configuration and the nodes' data.</param>
    /// <param name="places">Its nodes.</param>
    public HostedCluster(string folder, NodePlace[] places)
        : base(folder, places)
    {
    }

    /// <summary>Whether the nodes have Orleans' dashboard.</summary>
    public bool Dashboard { get; init; }

    /// <summary>Whether the nodes have the browser.</summary>
    public bool HasBrowser { get; init; }

    /// <summary>The options of a node's MapReduce jobs.</summary>
    public Func<string, MapReduceOptions>? MapReduce { get; init; }

    /// <summary>Starts nodes at the same time and does not wait.</summary>
    /// <exception cref="ClusterException">The configuration does not allow it.</exception>
    public async Task BeginAsync(params string[] nodes)
    {
        foreach (string node in nodes)
        {
            ServerOptions options = new() { Config = Config, Node = node, Dashboard = Dashboard, MapReduce = MapReduce?.Invoke(node) ?? new MapReduceOptions() };
            options = options with { Browser = HasBrowser };
            if (!_running.TryAdd(node, await Node.BeginAsync(options))) throw new InvalidOperationException($"{node} runs already.");
        }
    }

    /// <summary>Starts nodes at the same time and waits until all of them are ready.</summary>
    /// <exception cref="ClusterException">A node refuses to start.</exception>
    public async Task StartAsync(params string[] nodes)
    {
        await BeginAsync(nodes);
        foreach (string node in nodes) await WaitReadyAsync(node);
    }

    /// <summary>Ends nodes at the same time, without a graceful stop of their replicas. Orleans still marks their silos as dead if the membership table has a majority.</summary>
    public Task KillAsync(params string[] nodes) => Task.WhenAll(nodes.Select(ForgetAsync));

    /// <summary>Stops a node gracefully, within the time that the silo program gives it.</summary>
    public async Task StopAsync(string node)
    {
        using CancellationTokenSource limit = new(Server.StopTimeout);
        await _running[node].StopAsync(limit.Token);
        Assert.False(limit.IsCancellationRequested, $"{node} did not stop within {Server.StopTimeout.TotalSeconds} s.");
        await ForgetAsync(node);
    }

    /// <summary>Waits until a node has ended by itself.</summary>
    public async Task<NodeEnd> WaitEndAsync(string node)
    {
        NodeEnd end = await _running[node].Ended.WaitAsync(Timeout);
        await ForgetAsync(node);
        return end;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await KillAsync([.. _running.Keys]);

    private async Task WaitReadyAsync(string node)
    {
        try
        {
            await _running[node].Starting.WaitAsync(Timeout);
        }
        catch
        {
            await ForgetAsync(node);
            throw;
        }

        await Eventually.Holds($"{node} is ready", async () =>
        {
            if (_running[node].Ended is { IsCompleted: true } ended) Assert.Fail($"{node} has ended: {await ended}");
            return (await AskReadyAsync(node)).IsReady;
        });
    }

    private async Task ForgetAsync(string node)
    {
        if (_running.TryRemove(node, out Node? running)) await running.DisposeAsync();
    }

    private sealed class Node : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly NodeProcess _node;
        private readonly WebApplication _pages;

        private Node(NodeProcess node, WebApplication pages)
        {
            (_node, _pages) = (node, pages);
            Starting = Task.Run(() => node.StartAsync(_stop.Token));
        }

        public Task Starting { get; }

        public Task<NodeEnd> Ended => _node.Ended;

        public static async Task<Node> BeginAsync(ServerOptions options)
        {
            WebApplicationBuilder builder = ServerConfiguration.CreateBuilder();
            NodeProcess node = await Server.CreateNodeAsync(builder, options, CancellationToken.None);
            Node begun = new(node, ServerWeb.Build(builder, options, node));
            await begun._pages.StartAsync();
            return begun;
        }

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            await _node.StopAsync(cancellationToken);
            await _pages.StopAsync(cancellationToken);
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _node.DisposeAsync();
            await _pages.DisposeAsync();
            await Starting.ContinueWith(static _ => { }, TaskScheduler.Default);
            _stop.Dispose();
        }
    }
}

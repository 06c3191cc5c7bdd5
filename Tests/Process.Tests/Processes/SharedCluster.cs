using System.Globalization;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.Processes;

/// <summary>A cluster of three processes for all tests of a class, which run one after the other. Each test uses its own keys, and finds all nodes up after any previous test.</summary>
public sealed class SharedCluster : IAsyncDisposable
{
    // A process that ignores SIGXFSZ gets an error for each write beyond the maximum size of its files. It looks like a disk error, not like a full disk.
    private static readonly string[] HearsOfDisks = ["/bin/bash", "-c", "trap '' XFSZ; exec \"$0\" \"$@\""];
    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly ClusterProcesses _cluster;

    public SharedCluster()
    {
        _cluster = new ClusterProcesses(_data.Path, [.. NodePlace.OnLoopback(3).Select(static one => one with { Wrapper = HearsOfDisks })]);
        // The tests choose the leader that they kill.
        _cluster.DisableAutopilot();
    }

    /// <summary>The cluster, with every node up. It starts the nodes that a test has ended, and fails if one has ended by itself.</summary>
    internal async Task<ClusterProcesses> AllUpAsync()
    {
        foreach (string node in _cluster.Nodes.Where(_cluster.Has))
        {
            // A test that failed may have left it paused.
            if (!_cluster[node].HasExited) await _cluster[node].SignalAsync("CONT");
            if (!_cluster[node].HasExited) continue;
            (int status, string error) = await _cluster.WaitEndAsync(node);
            Assert.Fail($"{node} has ended by itself, with status {status}:\n{error}");
        }

        await _cluster.BeginAsync([.. _cluster.Nodes.Where(node => !_cluster.Has(node))]);
        foreach (string node in _cluster.Nodes) await _cluster.WaitReadyAsync(node);
        return _cluster;
    }

    /// <summary>Lets the disk of a node's log fail, and waits until its process has ended.</summary>
    internal async Task<(int Status, string Error)> FailDiskAsync(string node)
    {
        ClientRun limit = await ClientProcess.RunAsync("prlimit", ["--pid", _cluster[node].Id.ToString(CultureInfo.InvariantCulture), "--fsize=4096"]);
        Assert.True(limit.Status == 0, limit.Error);
        return await _cluster.WaitEndAsync(node);
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _data.Dispose();
    }
}

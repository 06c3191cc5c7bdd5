using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>Ends the process of a single node, with an exit status that tells its supervisor the reason.</summary>
internal static class NodeExit
{
    // For services that ignore the cancellation at the end of the timeout.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>Waits for a signal or the node's end, and then stops the node and its pages.</summary>
    /// <returns>The exit status.</returns>
    public static async Task<int> WaitAsync(NodeProcess node, WebApplication app, CancellationToken stop)
    {
        TaskCompletionSource told = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (stop.Register(told.SetResult)) await Task.WhenAny(told.Task, node.Ended);
        if (!node.Ended.IsCompleted) await Task.WhenAny(node.AwaitGrantAsync(), node.Ended);
        int status = node.Ended.IsCompletedSuccessfully ? await EndAsync(node) : ExitStatus.Stopped;
        using CancellationTokenSource timeout = new(Server.StopTimeout);
        Task stopping = StopAsync(node, app, timeout.Token);
        // A silo that learns during its stop that the others declared it dead does not stop by itself.
        if (await Task.WhenAny(stopping, node.Ended) != stopping && (await node.Ended).State != NodeState.Stopped)
            status = await EndAsync(node);
        if (await Task.WhenAny(stopping, Task.Delay(Server.StopTimeout + Grace, CancellationToken.None)) != stopping)
        {
            await Console.Error.WriteLineAsync($"quorleans: node '{node.Node.Name}' did not stop within "
                + $"{Server.StopTimeout.TotalSeconds:F0} s, so the process ends now. All acknowledged writes are on its disk.",
                CancellationToken.None);
            Environment.Exit(status);
        }

        await stopping;
        return status == ExitStatus.Stopped ? await Server.StoppedAsync() : status;
    }

    private static async Task StopAsync(NodeProcess node, WebApplication app, CancellationToken cancellation)
    {
        await node.StopAsync(cancellation);
        await app.StopAsync(cancellation);
    }

    /// <summary>Prints why the node has ended. Exits at once after an eviction, because waiting would delay the restarted silo.</summary>
    /// <returns>The exit status.</returns>
    public static async Task<int> EndAsync(NodeProcess node)
    {
        NodeEnd end = await node.Ended;
        switch (end.State)
        {
            case NodeState.Evicted:
                await Console.Error.WriteLineAsync($"quorleans: Orleans has evicted the silo of node '{node.Node.Name}': {end.Reason} "
                    + $"The process ends with status {ExitStatus.Evicted} (evicted); start it again.");
                Environment.Exit(ExitStatus.Evicted);
                break;
            case NodeState.Failed when end.EndsProcess:
                await Console.Error.WriteLineAsync($"quorleans: {end.Reason}");
                Environment.Exit(ExitStatus.Failed);
                break;
            case NodeState.Failed:
                await Console.Error.WriteLineAsync($"quorleans: {end.Reason} The process ends with status {ExitStatus.DiskFailed} "
                    + "(disk failed). Look at the disk; then start it again, or give the node an empty directory and replace its members: "
                    + $"node replace {node.Node.Name}");
                Environment.Exit(ExitStatus.DiskFailed);
                break;
            case NodeState.Removed:
                await Console.Error.WriteLineAsync($"quorleans: {end.Reason} The process ends with status {ExitStatus.Removed} (removed).");
                return ExitStatus.Removed;
            default: break;
        }

        return ExitStatus.Stopped;
    }
}

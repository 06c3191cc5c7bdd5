using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>Reports node folders in this process's data directory that no process hosts, as after a start with fewer copies.</summary>
/// <param name="folders">The data directory.</param>
/// <param name="peers">Has the nodes of the cluster.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the warning.</param>
internal sealed partial class NeighbourWatch(NodeFolders folders, PeerClient peers, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>Watches until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        RepeatedProblem log = new(leastGap: TimeSpan.Zero, time);
        while (true)
        {
            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (cancellationToken.IsCancellationRequested) return;
            if (peers.Configuration.Nodes.Count == 1) continue;
            string[] all = [.. folders.ListNodes().Where(node => peers.TryFind(node) is not null)];
            string idle = string.Join(", ", all.Where(node => !folders.IsClaimed(node)));
            if (idle.Length == 0) log.End();
            else if (log.IsDue(idle)) LogIdle(logger, folders.Path, all.Length, idle);
        }
    }

    [LoggerMessage(232, LogLevel.Warning, "'{Path}' has the folders of {Count} nodes, but no process runs {Idle}. The store needs a "
        + "majority of the nodes that hold its data. Start one more copy of the application for each of these folders.")]
    private static partial void LogIdle(ILogger logger, string path, int count, string idle);
}

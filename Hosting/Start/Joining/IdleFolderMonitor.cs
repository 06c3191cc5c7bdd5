using Microsoft.Extensions.Logging;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Reports node folders in this process's data directory that no process hosts. After a restart that overlapped its predecessor, this
/// process has a new node without a vote, and the store needs the predecessor's folder. The process then ends, and its next start takes
/// that folder. The process also ends if its own folder is deleted.
/// </summary>
/// <param name="host">This node, which is open and unlisted.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the warning.</param>
internal sealed partial class IdleFolderMonitor(NodeHost host, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private readonly NodeFolders _folders = host.Plan.Join!.Folders;
    private readonly RepeatedProblem _log = new(leastGap: TimeSpan.Zero, time);

    /// <summary>Watches until it is cancelled.</summary>
    public Task RunAsync(BackgroundLoops loops, CancellationToken cancellationToken) =>
        new BackgroundLoop("the check of the data directory", StepAsync, time, logger) { FirstPause = Pause }
            .RunAsync(loops, cancellationToken);

    private async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        // Writes to deleted files succeed, and are lost with the process.
        if (!ClusterFile.HasNode(host.Self!.Data))
        {
            host.EndProcess($"Its folder '{host.Self.Data}' was deleted or moved, so it cannot keep any write.");
            return Timeout.InfiniteTimeSpan;
        }

        if (host.Peers.Configuration.Nodes.Count == 1) return Pause;
        string[] all = [.. _folders.ListNodes().Where(node => host.Peers.TryFind(node) is not null)];
        string idle = string.Join(", ", all.Where(node => !_folders.IsClaimed(node)));
        if (idle.Length == 0) _log.End();
        else if (_log.IsDue(idle)) LogIdle(logger, _folders.Path, all.Length, idle);
        if (idle.Length > 0) await GiveWayAsync(cancellationToken).ConfigureAwait(false);
        return Pause;
    }

    private string? FindBetterFolder() => host.Plan.Join!.ListCandidates().TakeWhile(node => node != host.Self!.Name)
        .FirstOrDefault(node => !_folders.IsClaimed(node));

    private async Task GiveWayAsync(CancellationToken cancellationToken)
    {
        if (FindBetterFolder() is null) return;
        GrainInterfaces.ReplicaStatus own = await host.RequireService().DescribeAsync(GroupNames.Members).ConfigureAwait(false);
        if (own.Members.Any(member => member.NodeId == own.NodeId && !member.IsLearner)) return;
        try
        {
            await host.Members.ReadNodesAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ClusterException failure) when (failure.Error == ClusterError.MembersUnavailable)
        {
            // The read has waited for its timeout, in which the folder's process may have returned.
            if (host.Members.IsLeaving || FindBetterFolder() is not { } needed) return;
            host.EndProcess($"The store has no majority, and this node has no vote. No process runs '{_folders.PathOf(needed)}', as "
                + "after a restart that overlapped the old process. Start this process again; it then takes that folder. To avoid the "
                + "outage, stop the old process first, or run three.");
        }
    }

    [LoggerMessage(232, LogLevel.Warning, "'{Path}' has the folders of {Count} nodes, but no process runs {Idle}. The store needs a "
        + "majority of the nodes that hold its data. Start one more copy of the application for each of these folders; "
        + "a web application needs other --urls for each.")]
    private static partial void LogIdle(ILogger logger, string path, int count, string idle);
}

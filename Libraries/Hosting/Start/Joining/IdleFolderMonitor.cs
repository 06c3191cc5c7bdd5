using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;
using Quorleans.KeyValue;
using Quorleans.Raft.Storage;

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
    public async Task RunAsync(BackgroundLoops loops, CancellationToken cancellationToken)
    {
        using SafeFileHandle? identity = OpenIdentity();
        BackgroundLoop check = new("the check of the data directory", stop => StepAsync(identity, stop), time, logger)
        {
            FirstPause = Pause,
        };
        await check.RunAsync(loops, cancellationToken).ConfigureAwait(false);
    }

    // Only Linux tells where an open file is now. It appends " (deleted)" to the path of one that is gone.
    private static string? FindMovedFolder(SafeFileHandle? identity) =>
        identity is not null && new FileInfo($"/proc/self/fd/{identity.DangerousGetHandle()}").LinkTarget is { } file && File.Exists(file)
            ? Path.GetDirectoryName(file)
            : null;

    private SafeFileHandle? OpenIdentity()
    {
        try
        {
            return OperatingSystem.IsLinux() ? File.OpenHandle(Path.Combine(host.Self!.Data, NodeIdentity.FileName)) : null;
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // The first step then finds out whether the folder is gone.
            return null;
        }
    }

    private async Task<TimeSpan> StepAsync(SafeFileHandle? identity, CancellationToken cancellationToken)
    {
        if (!ClusterFile.HasNode(host.Self!.Data))
        {
            if (FindMovedFolder(identity) is { } moved)
            {
                if (_log.IsDue(moved)) LogMoved(logger, host.Self.Data, moved);
                return Pause;
            }

            // Writes to deleted files succeed, and are lost with the process.
            host.EndProcess($"Its folder '{host.Self.Data}' was deleted, so it cannot keep any write.");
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

    [LoggerMessage(237, LogLevel.Warning, "The node's folder '{Path}' is now '{Moved}'. The node cannot create files, and its next start "
        + "will not find the data. Move the folder back.")]
    private static partial void LogMoved(ILogger logger, string path, string moved);
}

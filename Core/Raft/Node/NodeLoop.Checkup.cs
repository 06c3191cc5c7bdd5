using Microsoft.Extensions.Logging;

namespace Quorleans.Raft.Node;

// Faults of the disk that concern all replicas: it is slow, or it is an older copy.
internal sealed partial class NodeLoop
{
    internal DiskHealth DiskHealth { get; }

    internal DiskWatchdog Watchdog { get; }

    private string OlderCopy => $"Node {Options.Node} runs on an older copy of its data, as after a rollback of its disk or a lost sync";

    /// <summary>
    /// Stops the replicas, also those of groups without evidence, which may have forgotten votes and entries as well. A group of one or
    /// two voters keeps its replica: it has no majority without it, and any other voter has all committed entries. That number of voters
    /// comes from the old data, so it counts only until a witness contradicts it. If an only voter must stop, all do: the peers may be
    /// unable to reach the other groups, which would go on serving alone.
    /// </summary>
    /// <param name="evidence">The data that the node has lost, and the member that knows it.</param>
    /// <param name="mustStop">A replica that stops whatever its own configuration says, or null.</param>
    internal void OnOlderCopy(string evidence, Replica? mustStop)
    {
        string finding = $"{OlderCopy}: {evidence}.";
        LogOlderCopy(_logger, finding);
        foreach (Replica replica in _replicas)
        {
            bool isContradicted = replica == mustStop || (mustStop is { Guard.IsOnlyVoter: true } && replica.Guard.IsOnlyVoter);
            if (replica.Failure is not null || (replica.Health.IsIndispensable && !isContradicted)) continue;
            replica.StopAsOutdated(finding);

            // The other members forget the evidence when they restart.
            _ = Note(EntryOf(replica.Group, replica.Self, removed: false) with { OutdatedIn = Options.ClusterId });
        }
    }

    /// <summary>Lets a replica that was loaded from the disk ask whether it is an older copy, unless that is known.</summary>
    private void Vet(Replica replica)
    {
        if (_ledger.Find(replica.Group.Name) is { OutdatedIn: var cluster } && cluster != Guid.Empty && cluster == Options.ClusterId)
            replica.StopAsOutdated($"{OlderCopy}.");
        else replica.Guard.BeginWait();
    }

    private void WatchDisk(int ticks)
    {
        if (DiskHealth.Look(ticks)) LogSlowDisk(_logger, Options.Node, DiskHealth.SustainedMs);
    }

    [LoggerMessage(9520, LogLevel.Warning, "The disk of node {Node} is slow or hangs: operations take {Milliseconds} ms or more.")]
    private static partial void LogSlowDisk(ILogger logger, string node, int milliseconds);

    [LoggerMessage(9522, LogLevel.Error,
        "{Finding} Its replicas have no vote until they are rebuilt, except those that can go on in groups of one or two voters.")]
    private static partial void LogOlderCopy(ILogger logger, string finding);
}

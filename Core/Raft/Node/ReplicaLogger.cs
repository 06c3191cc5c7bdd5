using Microsoft.Extensions.Logging;

namespace Quorleans.Raft.Node;

/// <summary>Logs the conditions of one replica.</summary>
internal sealed partial class ReplicaLogger(ILogger logger, GroupId group, string node)
{
    internal void SnapshotFailure(Exception reason) => LogSnapshotFailed(logger, group, node, reason);

    internal void MergeFailure(Exception reason) => LogMergeFailed(logger, group, node, reason);

    internal void Damage(string damage) => LogDamage(logger, group, node, damage);

    internal void Blocked(LogIndex index, string damage) => LogBlocked(logger, group, node, index, damage);

    internal void Repair(int shard, long ms) => LogRepaired(logger, shard, group, node, ms);

    internal void Loss(string damage) => LogLost(logger, group, damage);

    internal void AcceptedLoss(int shard) => LogLossAccepted(logger, shard, group);

    internal void Handover(string successor) => LogHandover(logger, node, group, successor);

    [LoggerMessage(2, LogLevel.Warning, "A snapshot of {Group} on {Node} failed and will be tried again.")]
    private static partial void LogSnapshotFailed(ILogger logger, GroupId group, string node, Exception reason);

    [LoggerMessage(380, LogLevel.Warning, "A merge of the files of {Group} on {Node} failed and will be tried again.")]
    private static partial void LogMergeFailed(ILogger logger, GroupId group, string node, Exception reason);

    [LoggerMessage(384, LogLevel.Warning, "The lost keys of shard {Shard} of {Group} were dropped, as an operator has asked.")]
    private static partial void LogLossAccepted(ILogger logger, int shard, GroupId group);

    [LoggerMessage(385, LogLevel.Error, "The files of {Group} on {Node} are damaged. Operations on other keys continue. {Damage}")]
    private static partial void LogDamage(ILogger logger, GroupId group, string node, string damage);

    [LoggerMessage(387, LogLevel.Error, "Entry {Index} of {Group} needs a damaged block on {Node}. {Damage}")]
    private static partial void LogBlocked(ILogger logger, GroupId group, string node, LogIndex index, string damage);

    [LoggerMessage(388, LogLevel.Warning, "Shard {Shard} of {Group} on {Node} was repaired in {Milliseconds} ms. Check the node's disk.")]
    private static partial void LogRepaired(ILogger logger, int shard, GroupId group, string node, long milliseconds);

    [LoggerMessage(389, LogLevel.Critical, "Keys of {Group} are lost. {Damage}")]
    private static partial void LogLost(ILogger logger, GroupId group, string damage);

    [LoggerMessage(9521, LogLevel.Information, "Node {Node} transfers the leadership of {Group} to {Successor}, whose disk is faster.")]
    private static partial void LogHandover(ILogger logger, string node, GroupId group, string successor);
}

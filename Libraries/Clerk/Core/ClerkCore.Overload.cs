using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Refuses the operations that an overloaded group would answer too late. <see cref="Backlog"/> has the rule.</summary>
public sealed partial class ClerkCore
{
    /// <summary>The time by which messages may be late in this process. The driver keeps it current.</summary>
    internal long CongestionMs { get; set; }

    // Orleans logs a failed read or write of a state up to four times, which costs more than its success. In a congested process those
    // failures would prolong the congestion. So a state's operation waits up to three times as long there (decision 0083).
    private int TimeoutOf(ClerkOperation operation)
    {
        if (operation.Kind == OperationKind.Fence) return FenceTimeoutMs;
        bool isExtended = CongestionMs > 0 && operation.Key.Span.StartsWith(KeyFamilies.States.Prefix);
        return isExtended ? _timeoutMs + (int)Math.Min(CongestionMs, 2L * _timeoutMs) : _timeoutMs;
    }

    private bool AcceptLoad(ClerkOperation operation, ShardState shard, long nowMs)
    {
        GroupState group = shard.Group;
        Lane lane = operation.IsRead ? group.Reads : group.Writes;
        if (lane.Queue.Count == 0) lane.Backlog.OnEmpty(nowMs);
        if (lane is { Queue.Count: 0, InFlight: 0, Backlog.IsOverloaded: false }) lane.BusyReason = null;
        bool isLimited = lane.Backlog.IsOverloaded && !group.Locator.IsSearching && MayBeRefused(operation);
        if (!isLimited || lane.Backlog.TryAdmit(lane.Queue.Weight, nowMs)) return true;
        return Refuse(operation, ClerkError.Busy, DescribeOverload(group, lane));
    }

    // An operation on several shards needs each of their groups, so any one of them can stand for all.
    private ShardState FirstShardOf(ClerkOperation operation)
    {
        if (operation.Scan is not { } scan) return _shards[_options.Shards.Of(operation.Key.Span).Value];
        if (_options.Shards.TryOfPrefix(scan.Prefix.Span, out ShardId only)) return _shards[only.Value];
        return _shards[scan.Shards is [var first, ..] ? first.Value : 0];
    }

    /// <summary>Ends the waiting operations that would expire in flight, where their outcome would be unknown.</summary>
    private void RefuseLate(GroupState group, Lane lane, long nowMs)
    {
        if (!lane.Backlog.IsOverloaded || group.Locator.Leader is null) return;
        long earliestMs = nowMs + lane.Backlog.LeastTimeLeftMs(group.LatencyMs);
        string? message = null;

        // The end of a scan removes all its parts, so the next operation may have left the queue.
        for (ClerkOperation? operation = lane.Queue.Head; operation is { State: OperationState.Queued };)
        {
            ClerkOperation? next = operation.QueueNext;
            if (operation.DeadlineMs >= earliestMs) return;
            if (operation.OpenAttempts == 0 && MayBeRefused(operation))
                Fail(operation, ClerkError.Busy, message ??= DescribeOverload(group, lane));
            operation = next;
        }
    }

    /// <summary>Reports an operation at its deadline to the lane in which it, or one of its requests, has waited.</summary>
    /// <returns>Whether that lane is overloaded.</returns>
    private static bool NoteExpiry(ClerkOperation operation, long nowMs)
    {
        ClerkOperation? request = operation switch
        {
            { Run.Parts: [var first, ..] } => first,
            { Gather.Waiting: [var first, ..] } => first,
            _ => operation,
        };
        if (request is not { State: OperationState.Queued or OperationState.InFlight, Lane: { } lane }) return false;
        lane.Backlog.OnExpired(nowMs);
        return lane.Backlog.IsOverloaded && GroupOf(request).Locator.Leader is not null;
    }

    private static bool MayBeRefused(ClerkOperation operation)
    {
        // A transaction's later steps release its locks.
        if (operation is TransactionPart part)
            return part.Whole is { Stage: RunStage.OnePhase or RunStage.Preparing, Locks: false } run && MayBeRefused(run.Whole);
        if (operation is ScanPart scanPart) return MayBeRefused(scanPart.Whole.Scan);
        if (operation.ContinuesWrite || operation.Kind is OperationKind.Fence or OperationKind.RenewLease or OperationKind.RevokeLease)
            return false;

        // The other records of the product belong to background work, such as membership and streams, which limits itself.
        ReadOnlyMemory<byte> key = operation.Scan is { } scan ? (scan.Prefix.IsEmpty ? scan.From : scan.Prefix) : operation.Key;
        return !SystemKeys.Contains(key.Span)
            || key.Span.StartsWith(KeyFamilies.States.Prefix) || key.Span.StartsWith(KeyFamilies.Cache.Prefix);
    }

    private static string DescribeOverload(GroupState group, Lane lane) =>
        $"{group.Name} is overloaded: operations have missed their deadlines in this Clerk's queue, and {lane.Queue.Count} are waiting. "
        + (lane.BusyReason is { } reason ? $"Its leader has said: {reason} " : "")
        + "Retry after a pause, or start fewer at a time. It did not happen.";
}

namespace Quorleans.Raft.Node;

// The effects of damaged files on clients and on the group. The Repairer repairs them.
internal sealed partial class Replica
{
    private const string BlockedNote = " Until then the replica cannot apply its log, and only votes.";

    /// <summary>The first damage that is not repaired yet, and the way out; null if there is none.</summary>
    internal string? Damage => Repairer.Damage is { } damage ? damage + (IsBlocked ? BlockedNote : "") : null;

    internal bool IsBlocked => Health.IsBlocked;

    /// <summary>Whether the leader must stop all writes if it needs this vote. A change of the members would wait behind them.</summary>
    private bool IsBlockedAndFull => IsBlocked && BlockedFill > 1;

    /// <summary>Whether the group has gone on nevertheless. The replica then takes no more entries.</summary>
    private bool IsBlockedAndOverrun => IsBlocked && BlockedFill > 1.5 && !Health.IsOneOfTwoVoters;

    private double BlockedFill =>
        (double)MemoryMeter.PendingLogBytes / Math.Min(_node.Options.Raft.MaxPendingBytes / 2, _node.Memory.LogShare);

    private string WhyBlocked =>
        $"Replica {Group} on {_node.Options.Node} {(Health.AcceptsLoss ? "is dropping its lost keys." : $"is damaged: {Damage}")}";

    /// <summary>Begins to drop the keys that cannot be read; see <see cref="Repairer.AcceptLoss"/>.</summary>
    internal (string? Refusal, LostRange[]? Dropped) AcceptLoss()
    {
        if (Health.AcceptsLoss) return default;
        (string?, LostRange[]?) answer = Repairer.AcceptLoss(_node.IsShortOfSpace);
        if (Health.AcceptsLoss) AbandonClients(WhyBlocked);
        return answer;
    }

    private void Block(LogIndex index)
    {
        Health.Block(index);
        _logger.Blocked(index, Damage!);
        AbandonClients(WhyBlocked);
    }

    /// <summary>Answers a request that a blocked replica cannot serve.</summary>
    private bool TryRefuseAsBlocked(ReplicaEvent request)
    {
        if (!IsBlocked && !Health.AcceptsLoss) return false;
        request.Abandon(WhyBlocked);
        return true;
    }

    /// <summary>The answer to a batch whose keys cannot be read. Clients try again, unless a key is lost. Thread-safe.</summary>
    private Outcome FailedRead(Exception reason, bool isUrgent) =>
        !isUrgent && _disk?.Repairs.LossOf(reason) is { } loss
            ? new(OutcomeStatus.Invalid, default, null, default, LossRefusal.Prefix + loss)
            : new(OutcomeStatus.Unavailable, default, null, default, $"The read failed: {reason.Message}");
}

namespace Quorleans.Raft.Node;

internal sealed partial class Replica
{
    private Term _timedTerm;
    private LogTime _timedSince;
    private long _timedTicks;
    private LogIndex _timeEntry;

    /// <summary>Whether the messages that this replica misses may only be late, because the processes are under load.</summary>
    private bool WaitsForOwnProcess => _node.Clock.ExtensionTicks > 0
        && (Core.Role == RaftRole.Leader || (LeaderNode is { } leader && !_node.Options.Congestion!.IsDown(leader)));

    /// <summary>
    /// Proposes the command that advances time for a state machine that needs it (<see cref="IStateMachine.Alarm"/>). Only the leader does this, by
    /// its own ticks.
    /// </summary>
    private void PassTime(int ticks)
    {
        if (Core.Role != RaftRole.Leader) return;
        if (Core.Term == _timedTerm) _timedTicks += ticks;
        else (_timedTerm, _timedSince, _timedTicks, _timeEntry) = (Core.Term, Core.Now, 0, LogIndex.Zero);
        if (_timeEntry > Core.Applied || Machine.Alarm is not { } alarm || alarm > Core.Now) return;
        ReadOnlyMemory<byte> payload = _node.Options.Own(Machine.PassTime(_timedSince, _timedTicks * _node.Options.Raft.TickMilliseconds));
        if (!_node.TryClaimRoom(payload.Length + LogEntry.Overhead, isUrgent: true)) return;
        ProposeResult result = Core.Propose(payload, isUrgent: true);
        if (result.Status == ProposeStatus.Accepted) (_timedSince, _timedTicks, _timeEntry) = (Core.Now, 0, result.Index);
    }
}

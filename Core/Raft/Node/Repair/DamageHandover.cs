namespace Quorleans.Raft.Node;

/// <summary>
/// Passes the leadership on if a repair takes long. Only a blocked replica tries that more than once, because the others may be damaged,
/// too. It still campaigns, because it may have the longer log.
/// </summary>
internal sealed class DamageHandover(RaftCore core, ReplicaHealth health, TurnClock clock)
{
    private long _nextHandOverTick;
    private int _handOvers;

    internal void Tick()
    {
        if (!health.IsDamaged) (_nextHandOverTick, _handOvers) = (clock.TickAfter(2 * Backoff.FirstMs), 0);
        if (core.Role != RaftRole.Leader || clock.Ticks < _nextHandOverTick || !health.IsDamaged || (_handOvers > 0 && !health.IsBlocked))
            return;
        MemberProgress[] others =
            [.. core.DescribeMembers().Where(other => other is { Kind: MemberKind.Voter, IsActive: true } && other.Member.Id != core.Self)];
        if (others.Length > 0) core.TransferLeadership(others[_handOvers++ % others.Length].Member.Id);

        // A transfer ends after an election timeout. The pause lets a change of the members begin.
        _nextHandOverTick = clock.Ticks + (4 * clock.ElectionTicks);
    }
}

namespace Quorleans.Raft;

/// <summary>The memory that a command would add to a state machine (<see cref="IStateMachine.GrowthOf"/>).</summary>
/// <param name="Bytes">The added bytes; 0 if the state does not grow.</param>
/// <param name="IsBookkeeping">Whether only small records grow that work in progress depends on. A full node keeps room for them.</param>
public readonly record struct MemoryGrowth(long Bytes, bool IsBookkeeping = false);

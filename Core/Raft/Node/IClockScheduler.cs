namespace Quorleans.Raft.Node;

/// <summary>A scheduler with its own clock. The clock wakes the loop only when a tick has work.</summary>
internal interface IClockScheduler : INodeScheduler
{
    /// <summary>Starts the clock.</summary>
    /// <param name="options">The node's options.</param>
    /// <param name="wake">Schedules the loop. Called when a tick is due.</param>
    /// <returns>Null if the caller must provide each tick.</returns>
    LoopClock? StartClock(RaftNodeOptions options, Action wake);
}

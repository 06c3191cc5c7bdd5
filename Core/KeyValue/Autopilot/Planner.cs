namespace Quorleans.KeyValue.Autopilot;

/// <summary>
/// Maps views of a cluster to the next steps; docs/internals/autopilot.md has the rules.
/// It is deterministic, and remembers only durations. A new
/// planner begins them at zero, which delays steps and never causes one. Not thread-safe.
/// </summary>
/// <param name="settings">The target and the times.</param>
internal sealed class Planner(PlannerSettings settings)
{
    private readonly History _history = new(settings);

    /// <summary>Plans the next steps. The caller must have confirmed its majority right before the survey.</summary>
    /// <param name="view">The survey's result.</param>
    /// <param name="nowMs">A monotonic clock.</param>
    public Plan Next(ClusterView view, long nowMs)
    {
        _history.Observe(view, nowMs);
        return new Round(view, _history, settings).Make();
    }

    /// <summary>Reports that the caller has no majority. The time until the next view counts against no node.</summary>
    public void Interrupt() => _history.Interrupt();

    /// <summary>Reports the outcome of a step.</summary>
    public void OnEnded(Step step, bool isDone)
    {
        // An attempt may stall a group's writes, so it must not be repeated in every round.
        if (!isDone && step is MoveLeader or CreateGroups or MoveShard) _history.Disturb();
        if (step is CreateGroups or MoveShard) _history.OnMove();
        if (isDone && step is ChangeMembers { Remove: { IsVoter: false } learner } change) _history.OnRemoved(change.Group, learner);
    }
}

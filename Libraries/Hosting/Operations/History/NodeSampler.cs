using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>A node's view of the cluster at one moment. <see cref="NodeSample"/> explains the other members.</summary>
/// <param name="HasServed">Whether all its groups have had a leader since its start.</param>
internal sealed record NodeCondition(string[] Served, string[] Leaderless, int NodesUp, bool MissesNode, bool HasServed);

/// <summary>Sums a node's conditions up in one sample for each step. Not thread-safe.</summary>
/// <param name="readGauges">Reads the node's figures, with the reads, writes and refusals since its start.</param>
/// <param name="isRestart">Whether the node has samples of an earlier run.</param>
internal sealed class NodeSampler(Func<NodeSample> readGauges, bool isRestart)
{
    private readonly HashSet<string> _leaderless = [];
    private long? _stepMs;
    private long _reads, _writes, _refused;
    private bool _missedNode;
    private bool _isResumed = isRestart;

    /// <summary>Takes the current condition. Call it several times in each step.</summary>
    /// <returns>The sample of the step that has just ended, or null.</returns>
    public NodeSample? Observe(NodeCondition condition, long wallMs)
    {
        // The wait for the first election of a new cluster is no outage.
        if (!condition.HasServed && !_isResumed && _stepMs is null) return null;
        _leaderless.UnionWith(condition.Leaderless);
        _missedNode |= condition.MissesNode;
        long stepMs = wallMs - (wallMs % NodeSample.StepMs);
        long endedMs = _stepMs ?? stepMs;
        _stepMs = stepMs;
        if (stepMs == endedMs) return null;

        NodeSample sample = Describe(condition, endedMs);
        _leaderless.Clear();
        _missedNode = false;
        _isResumed = stepMs > endedMs + NodeSample.StepMs;
        return sample;
    }

    private NodeSample Describe(NodeCondition condition, long stepMs)
    {
        NodeSample totals = readGauges();
        NodeSample sample = totals with
        {
            TimeMs = stepMs, Reads = totals.Reads - _reads, Writes = totals.Writes - _writes, NodesUp = condition.NodesUp,
            MissedNode = _missedNode, Resumed = _isResumed, Leaderless = [.. _leaderless], Refused = totals.Refused - _refused,
            Served = _isResumed ? [] : [.. condition.Served.Except(_leaderless)],
        };
        _reads = totals.Reads;
        _writes = totals.Writes;
        _refused = totals.Refused;
        return sample;
    }
}

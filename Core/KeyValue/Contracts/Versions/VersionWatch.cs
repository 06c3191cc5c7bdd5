using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Decides when the cluster version may rise: when every registered node has reported for some time that it supports the next one. The time leaves room to return to the
/// previous program after the last node was upgraded. Deterministic; not safe for several threads at once.
/// </summary>
/// <param name="settleMs">For how long, in milliseconds.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class VersionWatch(long settleMs)
{
    private int _next;
    private long _sinceMs;

    /// <summary>Takes in one round of answers.</summary>
    /// <param name="nowMs">The time of the round, by any steady clock.</param>
    /// <param name="version">The cluster version.</param>
    /// <param name="supported">The newest version that each registered node supports; 0 for a node that did not answer.</param>
    /// <returns>The version to raise the cluster to; null: it stays.</returns>
    public int? Step(long nowMs, int version, ReadOnlySpan<int> supported)
    {
        int lowest = supported.IsEmpty ? 0 : int.MaxValue;
        foreach (int one in supported) lowest = Math.Min(lowest, one);
        if (lowest <= version)
        {
            _next = 0;
            return null;
        }

        if (lowest != _next) (_next, _sinceMs) = (lowest, nowMs);
        return nowMs - _sinceMs >= settleMs ? lowest : null;
    }
}

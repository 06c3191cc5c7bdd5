using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>Finds the leader of a group: first the last known leader, then the nodes that the answers name, then all others.</summary>
/// <param name="leader">The node that answered for the group last, or null.</param>
/// <param name="nodes">The group's possible nodes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LeaderSearch(string? leader, IReadOnlyList<string> nodes)
{
    private readonly List<string> _asked = [];
    private string? _hint = leader;
    private int _next;

    /// <summary>The node to ask next; null when all were asked.</summary>
    public string? Next()
    {
        string? hint = _hint;
        _hint = null;
        if (hint is not null && TryTake(hint)) return hint;
        while (_next < nodes.Count)
        {
            string node = nodes[_next++];
            if (TryTake(node)) return node;
        }

        return null;
    }

    /// <summary>Records that the node does not lead or cannot be reached.</summary>
    /// <param name="hint">The leader's node as that node knows it, or null.</param>
    public void Refused(string? hint)
    {
        if (!string.IsNullOrEmpty(hint)) _hint = hint;
    }

    private bool TryTake(string node)
    {
        if (_asked.Contains(node)) return false;
        _asked.Add(node);
        return true;
    }
}

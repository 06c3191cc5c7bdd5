using System.ComponentModel;

namespace Quorleans.Hosting;

/// <summary>How a node ended.</summary>
/// <param name="State">
/// <see cref="NodeState.Stopped"/>, <see cref="NodeState.Evicted"/>, <see cref="NodeState.Removed"/>, or <see cref="NodeState.Failed"/> if
/// its disk failed.
/// </param>
/// <param name="Reason">The reason, for messages.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeEnd(NodeState State, string Reason)
{
    /// <summary>Whether the disk works, but the process must not continue with this node.</summary>
    internal bool EndsProcess { get; init; }
}

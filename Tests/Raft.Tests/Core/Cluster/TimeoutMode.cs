namespace Quorleans.Raft.Tests;

/// <summary>The election timeout of a <see cref="CoreMember"/>.</summary>
internal enum TimeoutMode
{
    /// <summary>The core has no <see cref="AdaptiveTimeout"/>.</summary>
    Fixed,

    /// <summary>The timeout is adaptive, and the member's node has just started.</summary>
    NewNode,

    /// <summary>The timeout is adaptive, and the node's start phase is over. Most runs are too short to get there by themselves.</summary>
    Adaptive,
}

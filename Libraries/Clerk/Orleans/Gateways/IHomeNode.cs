using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>
/// The node in a silo. The silo's Clerks call it without its grains: a silo that stops deactivates them together with the application's, whose last writes need the node.
/// </summary>
internal interface IHomeNode : INodeLink
{
    /// <summary>Its name; null if it is not open, or the silo has none.</summary>
    string? Name { get; }

    /// <summary>The time by which grain calls, and thus Raft's messages, may currently be late in this process.</summary>
    long CongestionMs => 0;

    /// <summary>The time by which the node waits longer for a silent leader than a calm node does, up to 2 s (decision 0068).</summary>
    long ExtensionMs => 0;

    /// <summary>Whether this silo knows an active silo that hosts a node.</summary>
    bool IsUp(string node);

    /// <summary>The <see cref="SubmitRequest.Witness"/> for reads of a group that have already begun.</summary>
    (long Incarnation, int Member, long Term)? WitnessOf(string group);

    /// <inheritdoc cref="INodeGrain.Watch"/>
    Task<WatchReply> WatchAsync(long channel, int waitMs, byte[] request);
}

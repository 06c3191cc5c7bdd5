using Quorleans.GrainInterfaces;

namespace Quorleans.Grains.Raft;

/// <summary>
/// Learns of operators' commands, so that the autopilot does not undo them. No method fails, or waits longer than a moment.
/// </summary>
internal interface IManualChanges
{
    /// <summary>The entry of the request context that marks a call as the autopilot's own.</summary>
    const string AutopilotEntry = "quorleans-autopilot";

    /// <summary>Returns the silo's listener if an operator has made the current grain call; otherwise null.</summary>
    static IManualChanges? OfCall(IServiceProvider silo) =>
        RequestContext.Get(AutopilotEntry) is null ? (IManualChanges?)silo.GetService(typeof(IManualChanges)) : null;

    /// <summary>Called before a replica is asked to change its group's members.</summary>
    Task OnMembersAsync(string group, MembershipRequest request);

    /// <summary>Called before a replica is asked to transfer its leadership.</summary>
    Task OnLeaderAsync(string group, string node);

    /// <summary>Called after the shard controller has answered a command.</summary>
    Task OnShardsAsync(ReadOnlyMemory<byte> command, ReadOnlyMemory<byte> result);
}

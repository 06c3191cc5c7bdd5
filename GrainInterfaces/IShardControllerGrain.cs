using System.ComponentModel;
using Orleans.Concurrency;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// The address of the shard controller. The key is <c>ctl</c>. The grain finds the leader of the group <c>ctl</c> and forwards requests to it. It has no state
/// that matters, so a second activation is harmless.
/// </summary>
[Alias("Quorleans.IShardControllerGrain")]
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IShardControllerGrain : IGrainWithStringKey
{
    /// <summary>The key of the only grain of this type.</summary>
    const string Key = "ctl";

    /// <summary>Sends a command or a query, encoded with the shard controller's codec, to the leader and returns its answer.</summary>
    /// <param name="request">The query, or the command, which may be repeated unchanged if its outcome is unknown.</param>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Submit")]
    Task<SubmitReply> Submit(SubmitRequest request);

    /// <summary>The newest configuration, for the dashboard.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("GetState")]
    Task<ShardControllerStatus> GetState();
}

using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// Gives the silo's Clerks its own node, which stays open until the silo has stopped. A watch continues on the thread pool: a node that
/// cannot serve answers at once, and the next attempts would otherwise nest.
/// </summary>
/// <param name="host">Has the node.</param>
internal sealed class HomeNode(NodeHost host) : IHomeNode
{
    /// <inheritdoc/>
    public string? Name => host.Service?.Node;

    /// <inheritdoc/>
    public long CongestionMs => host.Plan.Profile.SharesThreadPool ? PoolCongestion.OfProcess.ReadExtensionMs() : 0;

    /// <inheritdoc/>
    public long ExtensionMs => host.ExtensionMs;

    private NodeService Service => host.RequireService();

    /// <inheritdoc/>
    public bool IsUp(string node) => host.IsUp(node);

    /// <inheritdoc/>
    public (long Incarnation, int Member, long Term)? WitnessOf(string group) => host.Service?.Submissions.WitnessOf(group);

    /// <inheritdoc/>
    public Task<Task<SubmitReply>[]> SubmitAsync(SubmitRequests request) => Service.Submissions.SubmitAsync(request);

    /// <inheritdoc/>
    public async Task<WatchReply> WatchAsync(long channel, int waitMs, byte[] request) => await Service.WatchAsync(channel, waitMs, request).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
}

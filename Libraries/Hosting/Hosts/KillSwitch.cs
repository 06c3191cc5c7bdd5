using Microsoft.Extensions.DependencyInjection;
using Quorleans.Grains.MapReduce;

namespace Quorleans.Hosting;

/// <summary>
/// Ends the store's parts of a silo as the death of its process would. <see cref="StandaloneSilo"/> and the package Quorleans.Testing use
/// it. Each of them cuts the silo's grain calls itself.
/// </summary>
internal sealed class KillSwitch
{
    private readonly NodeHost _node;
    private readonly RaftMembershipTable _table;
    private readonly TrackerService? _tracker;

    /// <summary>Resolves the parts at once, because a kill may come while the silo's services are being disposed.</summary>
    public KillSwitch(IServiceProvider silo)
    {
        _node = silo.GetRequiredService<NodeHost>();
        _table = silo.GetRequiredService<RaftMembershipTable>();
        _tracker = _node.Plan.MapReduce is null ? null : silo.GetRequiredService<TrackerService>();
    }

    /// <summary>Stops the node, its MapReduce tasks and its writes to the membership table.</summary>
    public void Kill()
    {
        _node.Kill();
        _tracker?.Kill();

        // Orleans still runs the silo's stop, and would gossip a status that the table has never stored.
        _table.Fence();
    }
}

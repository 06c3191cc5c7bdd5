using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;

namespace Quorleans.Grains.MapReduce;

/// <summary>Tells a cluster whose nodes have no task trackers from one whose trackers are only down.</summary>
/// <param name="nodes">Returns the names of all nodes, also of those that are down.</param>
/// <param name="silos">The running nodes.</param>
/// <param name="grains">Calls the nodes.</param>
internal sealed class TrackerSurvey(Func<string[]> nodes, SiloLocator silos, IGrainFactory grains)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>Whether every node says that it has no tracker. A node that is down may have one.</summary>
    /// <returns>Null if a running node is late.</returns>
    public async Task<bool?> AreAllWithoutAsync()
    {
        string[] all = nodes();
        if (all.Length == 0 || !all.All(node => silos.TryFind(node, out _))) return false;
        try
        {
            NodeDetails[] answers =
                await Task.WhenAll(all.Select(node => grains.GetGrain<INodeGrain>(node).GetDetails())).WaitAsync(Timeout);
            return answers.All(static node => node.LacksTracker);
        }
        catch (TimeoutException)
        {
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }
}

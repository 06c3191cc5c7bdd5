using System.ComponentModel;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The connection from a tracker to the coordinator of jobs.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ICoordinatorLink
{
    /// <summary>Sends a heartbeat and returns the answer. It may fail with any exception.</summary>
    Task<TrackerOrders> HeartbeatAsync(TrackerReport report, CancellationToken cancellation);
}

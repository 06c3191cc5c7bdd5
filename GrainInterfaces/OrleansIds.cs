using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// Orleans' ids of cluster and service, the same for every Quorleans cluster. A client must name them when it connects, and may
/// have only a gateway's address. The id in the data directories distinguishes clusters; every Raft message contains it.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OrleansIds
{
    /// <summary>For <c>ClusterOptions.ClusterId</c>.</summary>
    public const string ClusterId = "quorleans";

    /// <summary>For <c>ClusterOptions.ServiceId</c>.</summary>
    public const string ServiceId = "quorleans";
}

using System.ComponentModel;
using Quorleans.MapReduce.Tasks;

namespace Quorleans.Grains.MapReduce;

/// <summary>The endpoint from which trackers of other machines fetch a node's map outputs. It keeps bulk data off the connections for Raft and membership.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IMapOutputEndpoint
{
    /// <summary>Begins to listen.</summary>
    /// <param name="server">Answers the requests.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The address, such as <c>http://10.0.0.1:40123</c>.</returns>
    Task<string> StartAsync(MapOutputServer server, CancellationToken cancellationToken);

    /// <summary>Closes all connections and the listening port.</summary>
    Task StopAsync();
}

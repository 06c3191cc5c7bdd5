using System.ComponentModel;

namespace Quorleans.Hosting;

/// <summary>A node in answers of the administration API.</summary>
/// <param name="Node">Its name.</param>
/// <param name="State">A <see cref="NodeState"/> by name.</param>
/// <param name="Gateway">Its gateway for clients while it runs: <c>address:port</c>.</param>
/// <param name="SiloPort">The TCP port between silos.</param>
/// <param name="DataDirectory">Its data directory.</param>
/// <param name="Detail">The reason why it was evicted or failed; otherwise null.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodeReport(string Node, string State, string Gateway, int SiloPort, string DataDirectory, string? Detail)
{
    internal static NodeReport Of(NodeStatus status) =>
        new(status.Node, status.State.ToString(), status.Gateway.ToString(), status.SiloPort, status.DataDirectory, status.Detail);
}

/// <summary>A refusal of the administration API.</summary>
/// <param name="Error">The error message.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AdminFailure(string Error);

using System.Net;

namespace Quorleans.Hosting;

/// <summary>The status of a node of an embedded cluster.</summary>
/// <param name="Gateway">Its gateway for clients while it runs.</param>
/// <param name="SiloPort">The TCP port between silos.</param>
/// <param name="Detail">The reason why it was evicted or failed; otherwise null.</param>
public sealed record NodeStatus(string Node, NodeState State, IPEndPoint Gateway, int SiloPort, string DataDirectory, string? Detail);

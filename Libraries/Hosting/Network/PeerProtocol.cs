using System.Text.Json;

namespace Quorleans.Hosting;

/// <summary>
/// The protocol between nodes, and from clients to nodes, that does not need running silos: HTTP/2 on each node's peer port. Every request names the
/// sender's protocol versions, the cluster's name, the cluster's id if known, and the receiving node, because another node may have taken over its address. A
/// node refuses requests for other versions, clusters and nodes with an HTTP status and a <see cref="PeerFailure"/> as JSON.
/// <code>
/// POST /cluster/raft/members         a Raft request          → 200 its answer
/// POST /cluster/table?query=true     a command or a query    → 200 the result, with the group's log time; 421 another node is the leader, 503 try again
/// GET  /cluster/nodes                                        → 200 the added and removed nodes, as far as the node knows
/// GET  /cluster/addresses                                    → 200 all nodes with their addresses, as far as the node knows
/// GET  /cluster/founding                                     → 200 a BootstrapReport
/// POST /cluster/founding?id=…&amp;by=…                           → 200 a BootstrapReport, after binding the disk to that cluster
/// POST /cluster/join                 a JoinRequest           → 200 a JoinResponse; 403 without TLS from another machine
/// POST /cluster/greeting             a Beacon                → 200 a BeaconResponse, also from a node with another cluster id
/// </code>
/// </summary>
internal static class PeerProtocol
{
    public const string VersionHeader = "Quorleans-Protocol";
    public const string ClusterHeader = "Quorleans-Cluster";
    public const string ClusterIdHeader = "Quorleans-Cluster-Id";
    public const string NodeHeader = "Quorleans-Node";
    public const string LeaderHeader = "Quorleans-Leader";
    public const string LogTimeHeader = "Quorleans-Log-Time";

    public const string RaftPath = "/cluster/raft/members";
    public const string TablePath = "/cluster/table";
    public const string TableQuery = TablePath + "?query=true";
    public const string BootstrapPath = "/cluster/founding";
    public const string NodesPath = "/cluster/nodes";
    public const string AddressesPath = "/cluster/addresses";
    public const string JoinPath = "/cluster/join";
    public const string BeaconPath = "/cluster/greeting";

    /// <summary>POST: a <see cref="StopNotice"/>. The response is <c>true</c>.</summary>
    public const string StoppingPath = "/cluster/stopping";

    /// <summary>A group's cut, and the changes of shards, for an archive's writer whose silo has left.</summary>
    public const string CutPath = "/cluster/cut", ChangesPath = "/cluster/changes";

    /// <summary>The maximum size of a request or an answer in bytes. An AppendEntries or a snapshot's chunk has slightly more than 1 MiB.</summary>
    public const int MaximumBytes = 4 << 20;

    public static readonly JsonSerializerOptions Json = OwnJson.Web;
}

/// <summary>The reason why a peer refused a request.</summary>
/// <param name="Code">The code for programs: <c>OtherCluster</c>, <c>OtherProtocol</c>, <c>TooLarge</c>, <c>Starting</c>, <c>Refused</c>, or the name
/// of an outcome.</param>
/// <param name="Error">The error message.</param>
internal sealed record PeerFailure(string Code, string Error);

namespace Quorleans.Hosting;

/// <summary>The server's configuration file, as it is written.</summary>
/// <param name="Cluster">The cluster's name. Required.</param>
/// <param name="Data">The folder of all data directories, relative to the file. Default: <c>data</c>.</param>
/// <param name="Members">The 1, 3 or 5 nodes that keep the membership table. Default: the first three, or the first of fewer.</param>
/// <param name="Replicas">The nodes on which the first groups begin, 9 at most. Default: the first three.</param>
/// <param name="Nodes">The nodes. Required.</param>
/// <param name="Tls">TLS with your own certificates. Without this or a secret, no port has TLS.</param>
/// <param name="Users">Whether clients also need a name and a password. It needs TLS. Default: <c>false</c>.</param>
/// <param name="MaxValueBytes">The largest value, up to 16 MiB. It is fixed when the cluster is created. Default: 1 MiB.</param>
/// <param name="MemoryBudgetBytes">The memory for each node's data and logs. Default: half of the heap's limit.</param>
/// <param name="SecretFile">A file with the secret from which all nodes derive their certificates.</param>
/// <param name="SecretVariable">An environment variable with that secret.</param>
/// <param name="TlsMode"><c>allow</c> and <c>prefer</c> turn TLS on in a running cluster. Default: <c>require</c>.</param>
/// <param name="RaftTransport"><c>direct</c> is faster, but hides Raft from Orleans' dashboard. Default: <c>grainCalls</c>.</param>
/// <param name="Autopilot">The settings of the autopilot.</param>
/// <param name="MayCreateStore">Set <c>false</c> after the first start, to rule out a second store. Default: <c>true</c>.</param>
/// <param name="LeaseReads">Faster reads that trust the rate of clocks. Default: <c>false</c>.</param>
internal sealed record ConfigurationText(
    string? Cluster, string? Data, IReadOnlyList<string>? Members, IReadOnlyList<string>? Replicas, IReadOnlyList<NodeText>? Nodes,
    TlsText? Tls, bool? Users, int? MaxValueBytes, long? MemoryBudgetBytes, string? SecretFile, string? SecretVariable, string? TlsMode,
    string? RaftTransport, AutopilotText? Autopilot, bool? MayCreateStore, bool? LeaseReads);

/// <summary>The section for the autopilot.</summary>
/// <param name="Enabled">As <c>Autopilot:Enabled</c>.</param>
/// <param name="Voters">As <c>Autopilot:Voters</c>.</param>
/// <param name="SecondsUntilDead">As <c>Autopilot:TimeUntilDead</c>, in seconds.</param>
internal sealed record AutopilotText(bool? Enabled, int? Voters, int? SecondsUntilDead);

/// <summary>The paths of the certificates.</summary>
/// <param name="Authority">The authority's certificate. Default: <c>certs/ca.crt</c>.</param>
/// <param name="Certificate">Each node's certificate. Default: <c>certs/{name}.crt</c>.</param>
/// <param name="Key">Each node's private key. Default: <c>certs/{name}.key</c>.</param>
internal sealed record TlsText(string? Authority, string? Certificate, string? Key);

/// <summary>A node in the file.</summary>
/// <param name="Name">Its name. Required.</param>
/// <param name="Address">An IP address or a DNS name. Default: <c>127.0.0.1</c>.</param>
/// <param name="Silo">The TCP port of Orleans' silo, which the nodes must reach. Required.</param>
/// <param name="Gateway">The port of Orleans' gateway, which nodes and clients must reach. Required.</param>
/// <param name="Http">The port of its pages, which the nodes must reach. Required.</param>
/// <param name="Peer">The port for direct connections, which nodes and clients must reach. Required.</param>
/// <param name="Data">Its data directory. Default: <c>DATA/NAME</c>.</param>
/// <param name="MemoryBudgetBytes">Its own memory budget. Default: that of the file.</param>
/// <param name="Zone">Its zone. The replicas of a group prefer different zones.</param>
internal sealed record NodeText(
    string? Name, string? Address, int? Silo, int? Gateway, int? Http, int? Peer, string? Data, long? MemoryBudgetBytes, string? Zone);

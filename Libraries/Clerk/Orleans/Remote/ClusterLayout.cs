using Orleans.Concurrency;

namespace Quorleans.Clerk;

/// <summary>Describes the cluster to a client that knows only gateways.</summary>
/// <remarks>The grain runs on the gateway's silo, and its key means nothing. Silos of ee343fb and c20f92d4 do not have it.</remarks>
[Alias("Quorleans.IDirectoryGrain")]
internal interface IDirectoryGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the cluster as this silo knows it; null if it knows none.</summary>
    [AlwaysInterleave, ResponseTimeout("00:00:10"), Alias("Describe")]
    Task<ClusterLayout?> Describe();
}

/// <summary>The nodes and limits of a cluster.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.ClusterLayout")]
internal sealed record ClusterLayout
{
    /// <summary>The random id that the cluster got at its creation.</summary>
    [Id(0)] public required Guid Id { get; init; }

    /// <summary>The node of the silo that answers; null if it hosts none.</summary>
    [Id(1)] public string? Responder { get; init; }

    /// <summary>The nodes, the initial ones first.</summary>
    [Id(2)] public required NodeLayout[] Nodes { get; init; }

    /// <summary>The name of the shard function.</summary>
    [Id(3)] public required string ShardFunction { get; init; }

    /// <summary>The largest value, batch and response. The other limits are the same in all clusters.</summary>
    [Id(4)] public required (int Value, int Batch, int Reply) MaxBytes { get; init; }

    /// <summary>Whether the peer ports accept TLS.</summary>
    [Id(5)] public bool HasPeerTls { get; init; }

    /// <summary>Whether the gateways have the certificates of an application, which the peer ports do not accept.</summary>
    [Id(6)] public bool HasApplicationTls { get; init; }

    /// <summary>The ServiceId of the silo that answers; null before version 0.8.</summary>
    [Id(7)] public string? ServiceId { get; init; }

    /// <summary>Its ClusterId; null before version 0.8.</summary>
    [Id(8)] public string? ClusterId { get; init; }
}

/// <summary>The addresses of a node. A port is 0 if the node has none, or if it is unknown.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsInitial">Whether the first groups began on it.</param>
/// <param name="GatewayHost">The host of its gateway.</param>
/// <param name="Gateway">The port of its gateway.</param>
/// <param name="PeerHost">The host of its peer port.</param>
/// <param name="Peer">Its peer port.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.NodeLayout")]
internal sealed record NodeLayout(string Name, bool IsInitial, string GatewayHost, int Gateway, string PeerHost, int Peer)
{
    /// <summary>Its port for other silos.</summary>
    [Id(0)] public int SiloPort { get; init; }

    /// <summary>The IP address of its silo, for clients that cannot resolve its DNS name; null while the silo is down.</summary>
    [Id(1)] public string? SiloHost { get; init; }

    /// <summary>The name of its machine or pod; null while the silo is down.</summary>
    [Id(2)] public string? Machine { get; init; }
}

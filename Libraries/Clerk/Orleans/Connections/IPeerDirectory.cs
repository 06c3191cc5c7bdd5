using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>Tells direct connections where the nodes are, and how this process authenticates itself. Thread-safe.</summary>
internal interface IPeerDirectory
{
    /// <summary>The cluster's name or id; null while it is unknown.</summary>
    string? Cluster { get; }

    /// <summary>The certificates of this process; null if it has none.</summary>
    ClusterCertificates? Certificates { get; }

    /// <summary>The user of this process, or null. It is sent only with TLS.</summary>
    ClusterCredentials? Credentials { get; }

    /// <summary>Whether the application secures Orleans' connections by itself. No plain direct connection is opened then.</summary>
    bool HasApplicationTls { get; }

    /// <summary>The time by which a peer may be silent for longer than usual, because this process's node finds the cluster slow.</summary>
    TimeSpan Patience => TimeSpan.Zero;

    /// <summary>Returns the host and port of a node's peer port; null if it is unknown, or the node has none. Must not block.</summary>
    Uri? FindPeerPort(string node);

    /// <summary>Whether a test has cut the network between this process and a node.</summary>
    bool IsCutOff(string node) => false;

    /// <summary>Records that a node does not answer at an address that <see cref="FindPeerPort"/> has returned.</summary>
    void ReportUnreachable(string node, Uri address);
}

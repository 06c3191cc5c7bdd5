namespace Quorleans.Hosting;

/// <summary>The reasons for a <see cref="ClusterException"/>.</summary>
public enum ClusterError
{
    /// <summary>An option is out of its range.</summary>
    InvalidOption = 1,

    /// <summary>The cluster has no node of that name.</summary>
    UnknownNode = 2,

    /// <summary>The node's state does not allow the operation.</summary>
    WrongState = 3,

    /// <summary>A port that a node needs is in use.</summary>
    PortInUse = 4,

    /// <summary>The data directory does not match the options, is damaged, or was written by a newer program.</summary>
    DataDirectory = 5,

    /// <summary>The cluster's configuration file is missing or wrong.</summary>
    Configuration = 6,

    /// <summary>The nodes that keep the membership table cannot be reached, or have no majority.</summary>
    MembersUnavailable = 7,

    /// <summary>The answering node belongs to another cluster.</summary>
    OtherCluster = 8,

    /// <summary>The node was removed from the cluster.</summary>
    Removed = 9,
}

/// <summary>An operation of a cluster or a node failed. The message names the cause and the remedy.</summary>
public sealed class ClusterException : Exception
{
    /// <summary>Creates the exception.</summary>
    public ClusterException() { }

    /// <summary>Creates the exception with a message.</summary>
    public ClusterException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public ClusterException(string message, Exception? innerException) : base(message, innerException) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The cause and the remedy.</param>
    public ClusterException(ClusterError error, string message, Exception? innerException = null) : base(message, innerException) => Error = error;

    /// <summary>The reason.</summary>
    public ClusterError Error { get; }
}

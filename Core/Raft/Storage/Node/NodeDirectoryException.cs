namespace Quorleans.Raft.Storage;

/// <summary>The reason why a data directory was refused.</summary>
public enum NodeDirectoryError
{
    /// <summary>Another process, or another node in this process, uses it.</summary>
    Locked = 1,

    /// <summary>It belongs to a node with another name.</summary>
    OtherNode = 2,

    /// <summary>It belongs to another cluster.</summary>
    OtherCluster = 3,

    /// <summary>A newer program wrote it.</summary>
    NewerFormat = 4,

    /// <summary>The user has no permission to write it.</summary>
    ReadOnly = 5,

    /// <summary>The disk is full.</summary>
    DiskFull = 6,

    /// <summary>The file node.json is damaged, or missing although the directory contains a log.</summary>
    Malformed = 7,

    /// <summary>Any other disk failure, or the path is not a directory.</summary>
    Unusable = 8,

    /// <summary>Its data does not fit into the process's memory. The message says how much is needed.</summary>
    NotEnoughMemory = 9,
}

/// <summary>A data directory was refused and not changed. The message names the path and the remedy.</summary>
public sealed class NodeDirectoryException : Exception
{
    /// <summary>Creates the exception.</summary>
    public NodeDirectoryException() { }

    /// <summary>Creates the exception with a message.</summary>
    public NodeDirectoryException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public NodeDirectoryException(string message, Exception? inner) : base(message, inner) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="error">The reason for the refusal.</param>
    /// <param name="path">The data directory.</param>
    /// <param name="message">The cause and the remedy.</param>
    public NodeDirectoryException(NodeDirectoryError error, string path, string message, Exception? inner = null) : base(message, inner)
    {
        Error = error;
        Path = path;
    }

    /// <summary>The reason for the refusal.</summary>
    public NodeDirectoryError Error { get; }

    /// <summary>The data directory.</summary>
    public string Path { get; } = "";
}

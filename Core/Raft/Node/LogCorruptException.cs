using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>A node's durable log is damaged. The node answers no request from it, and does not vote.</summary>
public sealed class LogCorruptException : Exception
{
    /// <summary>Creates the exception.</summary>
    public LogCorruptException() { }

    /// <summary>Creates the exception.</summary>
    public LogCorruptException(string message) : base(message) { }

    /// <summary>Creates the exception.</summary>
    public LogCorruptException(string message, Exception inner) : base(message, inner) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="corruption">The position of the damage.</param>
    public LogCorruptException(LogCorruption corruption) : base($"The log is corrupt: {corruption}") => Corruption = corruption;

    /// <summary>The position of the damage, or null if unknown.</summary>
    public LogCorruption? Corruption { get; }
}

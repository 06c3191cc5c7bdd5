namespace Quorleans.Raft.Node;

/// <summary>
/// A message was refused before Raft handled it: it is for another cluster, group incarnation or member, or the replica is not running.
/// </summary>
public sealed class RaftRefusedException : Exception
{
    /// <summary>Creates the exception.</summary>
    public RaftRefusedException() { }

    /// <summary>Creates the exception with the reason.</summary>
    public RaftRefusedException(string message) : base(message) { }

    /// <summary>Creates the exception for an invalid message.</summary>
    /// <param name="error">The error in the message.</param>
    public RaftRefusedException(MessageError error, string message) : base(message) => Error = error;

    /// <summary>The error in the message; None if there was another reason.</summary>
    public MessageError Error { get; }

    /// <summary>Creates the exception with the reason and its cause.</summary>
    public RaftRefusedException(string message, Exception inner) : base(message, inner) { }
}

using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>An invariant of Raft is violated. The replica stops.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InvariantViolationException : Exception
{
    /// <summary>Creates the exception.</summary>
    public InvariantViolationException() { }

    /// <summary>Creates the exception with a description of the violation.</summary>
    public InvariantViolationException(string message) : base(message) { }

    /// <summary>Creates the exception with a description of the violation and its cause.</summary>
    public InvariantViolationException(string message, Exception inner) : base(message, inner) { }
}

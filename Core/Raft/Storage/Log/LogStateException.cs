using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>The state of a log.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LogState
{
    /// <summary>It accepts records.</summary>
    Open = 0,

    /// <summary>The disk is full. The log accepts what still fits, and continues when there is space.</summary>
    Full = 1,

    /// <summary>A write or sync failed. Nothing more is written, and the node must stop.</summary>
    Failed = 2,

    /// <summary>Recovery found damaged durable bytes. Nothing may be written, and no request answered.</summary>
    Corrupt = 3,

    /// <summary>It was disposed.</summary>
    Closed = 4,
}

/// <summary>The log failed, is corrupt or closed, and accepts no records.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogStateException : Exception
{
    /// <summary>Creates the exception.</summary>
    public LogStateException() { }

    /// <summary>Creates the exception with a message.</summary>
    public LogStateException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public LogStateException(string message, Exception? inner) : base(message, inner) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="state">The state in which the log accepts nothing.</param>
    /// <param name="message">The cause and the remedy.</param>
    /// <param name="inner">The exception that caused it.</param>
    public LogStateException(LogState state, string message, Exception? inner = null) : base(message, inner) => State = state;

    /// <summary>The state in which the log accepts nothing.</summary>
    public LogState State { get; }
}

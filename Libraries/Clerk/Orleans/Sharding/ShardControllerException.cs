using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The shard controller refused a command, or did not answer. The message names the cause and the remedy.</summary>
[GenerateSerializer, Alias("Quorleans.ShardControllerException")]
public sealed class ShardControllerException : Exception
{
    [Id(0)]
    private readonly int _status;

    /// <summary>Creates the exception.</summary>
    public ShardControllerException() { }

    /// <summary>Creates the exception with a message.</summary>
    public ShardControllerException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public ShardControllerException(string message, Exception? innerException) : base(message, innerException) { }

    /// <summary>Creates the exception for a refusal.</summary>
    public ShardControllerException(in ControllerResult refusal) : base(refusal.Describe()) => _status = (int)refusal.Status;

    /// <summary>The reason for the refusal; None if there was no answer.</summary>
    public ControllerStatus Status => (ControllerStatus)_status;
}

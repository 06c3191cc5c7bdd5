namespace Quorleans.Clerk;

/// <summary>A request about jobs failed. The message names the cause and the remedy.</summary>
[GenerateSerializer, Alias("Quorleans.JobsException")]
public sealed class JobsException : Exception
{
    /// <summary>Creates the exception.</summary>
    public JobsException() { }

    /// <summary>Creates the exception with a message.</summary>
    public JobsException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public JobsException(string message, Exception? innerException) : base(message, innerException) { }
}

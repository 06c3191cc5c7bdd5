namespace Quorleans.MapReduce.Engine;

/// <summary>A job failed. Nothing was published, and no temporary file remains.</summary>
public sealed class MapReduceException : Exception
{
    /// <summary>Creates the exception.</summary>
    public MapReduceException()
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The cause and the remedy.</param>
    public MapReduceException(string message) : base(message)
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The cause and the remedy.</param>
    public MapReduceException(string message, Exception innerException) : base(message, innerException)
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">The cause and the remedy.</param>
    public MapReduceException(JobFailure failure, string message, Exception? innerException = null) : base(message, innerException) => Failure = failure;

    /// <summary>The kind of failure.</summary>
    public JobFailure Failure { get; } = JobFailure.Storage;

    /// <summary>Whether another attempt of the task cannot succeed, or would give a wrong result.</summary>
    internal bool IsLasting { get; init; }

    /// <summary>The run that cannot be read, if that is the cause. Its map task can create it again.</summary>
    public Run? Run { get; init; }
}

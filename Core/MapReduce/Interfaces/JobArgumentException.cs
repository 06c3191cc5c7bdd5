namespace Quorleans.MapReduce;

/// <summary>An argument of the application is missing, wrong or unknown: nothing was run.</summary>
public sealed class JobArgumentException : Exception
{
    /// <summary>Creates the exception.</summary>
    public JobArgumentException()
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">Names the argument and what it may be.</param>
    public JobArgumentException(string message) : base(message)
    {
    }

    /// <summary>Creates the exception.</summary>
    /// <param name="message">Names the argument and what it may be.</param>
    public JobArgumentException(string message, Exception innerException) : base(message, innerException)
    {
    }
}

using System.ComponentModel;

namespace Quorleans.MapReduce.Tasks;

/// <summary>An application was not found, or cannot be loaded.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ApplicationLoadException : Exception
{
    /// <summary>Creates the exception.</summary>
    public ApplicationLoadException()
    {
    }

    /// <param name="message">The application, the cause and the remedy.</param>
    public ApplicationLoadException(string message) : base(message)
    {
    }

    /// <param name="message">The application, the cause and the remedy.</param>
    /// <param name="innerException">The exception that caused it.</param>
    public ApplicationLoadException(string message, Exception innerException) : base(message, innerException)
    {
    }

    /// <summary>Whether the name is wrong, rather than the application itself.</summary>
    public bool IsUsage { get; private init; }

    internal static ApplicationLoadException Usage(string message) => new(message) { IsUsage = true };
}

namespace Quorleans.Providers;

/// <summary>An index cannot answer completely, for example because it is still being built. The message names the reason.</summary>
[GenerateSerializer]
[Alias("quorleans.IndexNotReadyException")]
public sealed class IndexNotReadyException : OrleansException
{
    /// <summary>Creates the exception.</summary>
    public IndexNotReadyException() { }

    /// <summary>Creates the exception with a message.</summary>
    /// <param name="message">The index and the reason.</param>
    public IndexNotReadyException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and a cause.</summary>
    /// <param name="message">The index and the reason.</param>
    public IndexNotReadyException(string message, Exception innerException) : base(message, innerException) { }
}

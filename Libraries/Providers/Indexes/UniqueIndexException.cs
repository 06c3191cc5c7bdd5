namespace Quorleans.Providers;

/// <summary>
/// A state was not written, because another grain has one of its values in a unique index. The stored state and its ETag are unchanged.
/// The grain must undo its change in memory, for example with <c>ReadStateAsync</c>.
/// </summary>
[GenerateSerializer]
[Alias("quorleans.UniqueIndexException")]
public sealed class UniqueIndexException : OrleansException
{
    /// <summary>Creates the exception.</summary>
    public UniqueIndexException() { }

    /// <summary>Creates the exception with a message.</summary>
    /// <param name="message">The state, the index and the other grain.</param>
    public UniqueIndexException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and a cause.</summary>
    /// <param name="message">The state, the index and the other grain.</param>
    public UniqueIndexException(string message, Exception innerException) : base(message, innerException) { }

    /// <summary>The name of the index.</summary>
    [Id(0)]
    public string IndexName { get; init; } = "";

    /// <summary>The grain that has the value.</summary>
    [Id(1)]
    public GrainId Owner { get; init; }
}

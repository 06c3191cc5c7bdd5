namespace Quorleans.Linearizability;

/// <summary>The file is not a valid history: a line is malformed, or operations of a client overlap. Nothing was checked.</summary>
public sealed class HistoryFormatException : Exception
{
    /// <summary>Creates the exception without a line number.</summary>
    public HistoryFormatException()
    {
    }

    /// <summary>Creates the exception without a line number.</summary>
    public HistoryFormatException(string message) : base(message)
    {
    }

    /// <summary>Creates the exception without a line number.</summary>
    public HistoryFormatException(string message, Exception innerException) : base(message, innerException)
    {
    }

    /// <param name="line">The line number, from 1.</param>
    /// <param name="problem">The error in that line.</param>
    /// <param name="innerException">The parser's exception.</param>
    public HistoryFormatException(int line, string problem, Exception? innerException = null)
        : base($"line {line}: {problem}", innerException) => Line = line;

    /// <summary>The line number, from 1; 0 if unknown.</summary>
    public int Line { get; }
}

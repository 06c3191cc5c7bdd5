namespace Quorleans.MapReduce;

/// <summary>
/// Turns a record into keys with numbers, which are combined in memory at once, as in word count. This is the fastest kind of mapper: nothing is
/// allocated, and only the distinct keys are sorted.
/// </summary>
public interface IAggregatingMapper
{
    /// <summary>Maps a record.</summary>
    /// <param name="record">Valid during the call only.</param>
    void Map(ReadOnlySpan<byte> record, IAggregatingContext context);

    /// <summary>Called once after the task's last record. It may emit further pairs; by default it does nothing.</summary>
    void Finish(IAggregatingContext context)
    {
    }
}

/// <summary>Takes keys with numbers.</summary>
public interface IAggregatingContext : IMapTaskContext
{
    /// <summary>Emits a pair; the key is copied.</summary>
    void Emit(ReadOnlySpan<byte> key, long value);

    /// <summary>Emits a pair for each word of a text, as <see cref="LetterTokens"/> finds them. Faster than doing so one by one.</summary>
    /// <param name="text">UTF-8, of any length.</param>
    void EmitWords(ReadOnlySpan<byte> text, long value)
    {
        foreach (ReadOnlySpan<byte> word in new LetterTokens(text)) Emit(word, value);
    }
}

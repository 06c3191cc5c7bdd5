namespace Quorleans.MapReduce;

/// <summary>Turns a key and all its values into output, as bytes. One instance serves one attempt of a task; keys come in sort order.</summary>
public interface IUtf8Reducer
{
    /// <summary>Reduces a group.</summary>
    /// <param name="key">Valid during the call only.</param>
    /// <param name="values">The values, streamed: there may be more than fit into memory, so they can be read once. Unread values are skipped.</param>
    void Reduce(ReadOnlySpan<byte> key, IUtf8Values values, IUtf8ReduceContext context);

    /// <summary>Called once after the task's last group. It may write further output; by default it does nothing.</summary>
    void Finish(IUtf8ReduceContext context)
    {
    }
}

/// <summary>The values of a group, forward only.</summary>
public interface IUtf8Values
{
    /// <summary>The value; valid until the next <see cref="MoveNext"/>.</summary>
    ReadOnlySpan<byte> Current { get; }

    /// <summary>The value's own key, which may go beyond the group's name (see <see cref="JobDefinition.Grouping"/>); valid until the next <see cref="MoveNext"/>.</summary>
    ReadOnlySpan<byte> Key => [];

    /// <summary>Goes to the next value.</summary>
    /// <returns>False at the group's end.</returns>
    bool MoveNext();
}

/// <summary>Takes a reduce task's output.</summary>
public interface IUtf8ReduceContext : ITaskContext
{
    /// <summary>Writes a record of the output, in the job's <see cref="OutputFormat"/>.</summary>
    void Write(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);
}
